using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Describes where the bound paths of a service are, and how to bind them to another node.</summary>
/// <param name="home">with at least one path</param>
internal sealed class PathLocation(StateSnapshot state, ServiceSpec spec, PathHome home)
{
    public string Hostname => state.Node(home.NodeId)?.Description.Hostname ?? home.Hostname;

    /// <summary>Data matters more than configuration, so a writable path stands for all.</summary>
    public string Source => (home.Paths.FirstOrDefault(path => path.IsWritable) ?? home.Paths[0]).Source;

    /// <param name="target">null suggests a node that suits the service</param>
    public string Advice(NodeId? target = null)
    {
        var node = target is { } id ? state.Node(id) : state.Nodes.Values
            .Where(one => one.Id != home.NodeId && one.TakesTasks && PlacementFit.Allows(one, spec))
            .MinBy(one => one.Description.Hostname != Hostname);
        var name = node?.Description.Hostname;
        // A host that has joined again shares its name with its old node.
        var argument = name == Hostname ? node!.Key : name ?? "NODE";
        return $"copy the project folder to {name ?? "another node"}, then run swarmnet volume reset --node "
            + $"{argument} {ShellWords.Quote(Source)}{Namespaces.Flag(spec.Namespace)}";
    }

    public override string ToString() => home.Paths.Length == 1
        ? $"path {Source} is on node {Hostname}"
        : $"path {Source} and {home.Paths.Length - 1} more are on node {Hostname}";
}
