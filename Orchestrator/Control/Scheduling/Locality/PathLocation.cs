using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>For messages: names the node that has a service's host path, and how to change it.</summary>
/// <param name="hostname">identifies the node after it was removed</param>
public sealed class PathLocation(StateSnapshot state, ServiceSpec spec, HostPath path, NodeId node, string hostname)
{
    public string Hostname => state.Node(node)?.Description.Hostname ?? hostname;

    public bool IsAvailable => state.Node(node) is { IsDown: false };

    public string Source => path.Source;

    public string CliArguments => ShellWords.Quote(Source) + Namespaces.Flag(spec.Namespace);

    public static PathLocation Of(StateSnapshot state, ServiceSpec spec, Volume copy) =>
        new(state, spec, copy.HostPath!, copy.NodeId, copy.Hostname);

    /// <param name="target">the node to move the paths to; null suggests a node that suits the service</param>
    public string Advice(NodeId? target = null)
    {
        var other = target is { } id ? state.Node(id) : SuggestNode();
        var name = other?.Description.Hostname;
        // A host that has joined again shares its name with its old node, so only the node ID is unambiguous.
        var argument = name == Hostname ? other!.Key : name ?? "NODE";
        var files = path.Name.Length > 0 ? "the project folder" : "the files";
        var reset = $"copy {files} to {name ?? "another node"}, then run swarmnet volume reset --node {argument} "
            + CliArguments;
        if (!state.AllowsNewFields() || Source.Contains("{{", StringComparison.Ordinal)
            || PathCopies.At(state, spec.Namespace, Source).FirstOrDefault(one => one.NodeId == node) is not { } copy)
            return reset;
        if (!IsAvailable)
            return KeptVolumes.HasOwnPolicy(state, copy.Name)
                ? $"restore it from its backup: swarmnet node replace {Hostname}"
                : reset;
        var move = $"move it: swarmnet volume move {CliArguments} {argument}";
        return NestedPaths.HolderOf(state, spec.Namespace, Source, node) is null ? $"{move}; or {reset}" : move;
    }

    public override string ToString() => $"path {Source} is on node {Hostname}";

    /// <summary>Prefers the same host, if it has joined again as a new node.</summary>
    private Node? SuggestNode() => state.Nodes.Values
        .Where(other => other.Id != node && other.IsSchedulable && NodeEligibility.Allows(other, spec))
        .MinBy(other => other.Description.Hostname != Hostname);
}
