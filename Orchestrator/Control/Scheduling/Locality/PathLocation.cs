namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>For error messages: names the node that has a service's bind mount paths, and how to change it.</summary>
/// <param name="pin">that node and its paths; there is at least one path</param>
public sealed class PathLocation(StateSnapshot state, ServiceSpec spec, HostPathPin pin)
{
    public string Hostname => state.Node(pin.NodeId)?.Description.Hostname ?? pin.Hostname;

    /// <summary>The path shown in messages. Prefers a writable one: data matters more than configuration.</summary>
    public string Source => (pin.Paths.FirstOrDefault(path => path.IsWritable) ?? pin.Paths[0]).Source;

    /// <param name="target">the node to move the paths to; null suggests a node that suits the service</param>
    public string Advice(NodeId? target = null)
    {
        var node = target is { } id ? state.Node(id) : SuggestNode();
        var name = node?.Description.Hostname;
        // A host that has joined again shares its name with its old node, so only the node ID is unambiguous.
        var argument = name == Hostname ? node!.Key : name ?? "NODE";
        var files = pin.HasProjectPaths ? "the project folder" : "the files";
        return $"copy {files} to {name ?? "another node"}, then run swarmnet volume reset --node "
            + $"{argument} {ShellWords.Quote(Source)}{Namespaces.Flag(spec.Namespace)}";
    }

    /// <summary>Prefers the same host, if it has joined again as a new node.</summary>
    private Node? SuggestNode() => state.Nodes.Values
        .Where(node => node.Id != pin.NodeId && node.IsSchedulable && NodeEligibility.Allows(node, spec))
        .MinBy(node => node.Description.Hostname != Hostname);

    public override string ToString() => pin.Paths.Length == 1
        ? $"path {Source} is on node {Hostname}"
        : $"path {Source} and {pin.Paths.Length - 1} more are on node {Hostname}";
}
