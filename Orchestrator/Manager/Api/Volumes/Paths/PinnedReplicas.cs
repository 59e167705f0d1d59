using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Warns when a service gets several replicas that an existing pin keeps on one node. Pure.</summary>
internal static class PinnedReplicas
{
    /// <param name="previous">the spec before the write; null for a new service</param>
    public static IEnumerable<string> WarningsAfterWrite(StateSnapshot state, ServiceId id, ServiceSpec? previous)
    {
        if (state.Service(id)?.Spec is not { } spec || HostPathPins.Of(state, spec) is not { } pin)
            yield break;
        if (state.Nodes.Count <= 1 || !HasSeveralReplicas(spec) || ServiceOptions.VolumeFailover.Of(spec))
            yield break;
        // A new pin has its own warning if it is for a project path, or for a path that the service writes to.
        var isReported = previous is null
            ? pin.HasProjectPaths || AbsolutePaths.MayPin(spec).Any(path => path.IsWritable)
            : HasSeveralReplicas(previous);
        if (!isReported)
            yield return $"all replicas of {spec.Name} run on node {pin.Hostname}, which has {pin.Paths[0].Source}. If "
                + $"every node has it, give the service the label {ServiceOptions.VolumeFailover.Label}=true";
    }

    private static bool HasSeveralReplicas(ServiceSpec spec) => AutoscaleOptions.MaxConcurrency(spec) > 1;
}
