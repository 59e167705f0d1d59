using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Warns where a stored service may not get the files that its user expects at a host path. Pure.</summary>
internal static class PathWarnings
{
    /// <param name="previous">the spec before the write; null for a new service</param>
    /// <param name="facts">about the paths that the request has examined</param>
    public static IEnumerable<string> AfterWrite(
        StateSnapshot state, Service service, ServiceSpec? previous, IReadOnlyDictionary<string, PathFacts> facts)
    {
        var spec = service.Spec;
        var copies = PathCopies.Of(state, spec);
        if (copies.Find(copy => copy.IsCreated && state.Node(copy.NodeId) is { } node
            && !NodeEligibility.Allows(node, spec)) is { } excluded)
        {
            var path = PathLocation.Of(state, spec, excluded);
            yield return $"{path}, which the service's constraints exclude: change them, or {path.Advice()}";
        }
        // Replicas that write to a path need one node. Those that only read it could each have their own copy.
        if (copies is [var first, ..] && !copies.Exists(copy => copy.HostPath!.IsWritable) && state.Nodes.Count > 1
            && HasReplicas(spec) && (previous is null || !HasReplicas(previous)))
            yield return $"all replicas of {spec.Name} run on node {first.Hostname}, which has "
                + $"{first.HostPath!.Source}. If every node has it, give the service the label "
                + $"{ServiceOptions.VolumeFailover.Label}=true";
        var known = (previous is null ? [] : HostMount.AllOf(previous)).Select(mount => mount.Source);
        foreach (var mount in HostMount.AllOf(spec).ExceptBy(known, mount => mount.Source))
            if (facts.TryGetValue(mount.Source, out var found) && OfNewPath(state, service, mount, found) is { } text)
                yield return text;
    }

    private static bool HasReplicas(ServiceSpec spec) => AutoscaleOptions.MaxConcurrency(spec) > 1;

    private static string? OfNewPath(StateSnapshot state, Service service, HostMount mount, PathFacts found)
    {
        var (spec, values) = (service.Spec, EffectiveValues.Of(state, service, mount.Mount));
        var (hosts, arguments) = (found.HostsWithContent(state), ShellWords.Quote(mount.Source));
        arguments += Namespaces.Flag(spec.Namespace);
        var eligible = state.Nodes.Values.Where(node => NodeEligibility.Allows(node, spec)).ToList();
        if (values.Backing != Backing.Host || hosts.Count == 0 || eligible.Count == 0
            || PathCopies.Around(state, spec.Namespace, mount.Path)
                .Any(copy => eligible.Exists(node => node.Id == copy.NodeId)))
            return null;
        var content = $"{mount.Source} has content on {string.Join(", ", hosts)}";
        if (values.ScopeRow == MountRow.SeparateCopies)
            return $"{content}, so each task of {spec.Name} uses its own node's files. To share one copy, scale it to "
                + $"0, and run swarmnet volume reset --node NODE {arguments}";
        if (values is { Scope: MountScope.Shared, FoundOn.Length: > 1, HasContent: true })
            return $"{content}, so {spec.Name} waits until you choose one: swarmnet volume reset --node NODE "
                + arguments;
        var mayMissIt = values.Scope == MountScope.Shared
            ? !eligible.Exists(found.HasContentOn)
            : values.ScopeRow == MountRow.ReadOnly && !eligible.TrueForAll(found.HasContentOn);
        return mayMissIt ? $"{content}, but {spec.Name} can run on other nodes. If it needs those files, change its "
            + "placement constraints" : null;
    }
}
