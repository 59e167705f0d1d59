using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Reports services that are pinned to the node with their host paths. Pure.</summary>
internal static class PathDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => (
        from pinned in PinnedTo(state, id => VolumeFailover.IsLost(state.Node(id)))
        where NeverFailsOver(state, pinned.Service)
        select new Finding(Severity.Warn, "volumes", $"{pinned.Location}, which is unavailable",
            $"service {PlacementRecords.KeyOf(pinned.Service.Spec)} runs only on that node",
            $"make the node available again; or {pinned.Location.Advice()}")).Take(MaxFindings);

    /// <summary>The warnings to show when the node is drained or removed.</summary>
    public static IEnumerable<string> WarningsFor(StateSnapshot state, NodeId node) => (
        from pinned in PinnedTo(state, id => id == node)
        select $"{pinned.Location}, and bind mounts do not move. Service {PlacementRecords.KeyOf(pinned.Service.Spec)} "
            + (NeverFailsOver(state, pinned.Service)
                ? $"will wait. To run it elsewhere, {pinned.Location.Advice()}"
                : "will start elsewhere without this data (volume failover)."))
        .Concat(UnpinnedPaths.WarningsFor(state, state.Node(node)!));

    private static bool NeverFailsOver(StateSnapshot state, Service service) => HostMount.AllOf(service.Spec)
        .Select(mount => EffectiveValues.Of(state, service, mount.Mount))
        .Any(values => PathCopies.Binds(values) && values.OnLoss == FailoverPolicy.Never);

    private static IEnumerable<(Service Service, PathLocation Location)> PinnedTo(
        StateSnapshot state, Func<NodeId, bool> isSelected) =>
        from service in state.Services.Values
        where service.Spec.Template.HasMounts()
        let slots = service.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot) ? state.ReplicasOf(service) : 1
        from copy in Enumerable.Range(1, int.CreateSaturating(slots))
            .SelectMany(slot => PathCopies.Of(state, service.Spec, slot)).Where(copy => isSelected(copy.NodeId)).Take(1)
        select (service, PathLocation.Of(state, service.Spec, copy));
}
