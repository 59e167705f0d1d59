using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Volumes;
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
            $"service {HostPathPins.KeyOf(pinned.Service.Spec)} runs only on that node",
            $"make the node available again; or {pinned.Location.Advice()}")).Take(MaxFindings);

    /// <summary>The warnings to show when the node is drained or removed.</summary>
    public static IEnumerable<string> WarningsFor(StateSnapshot state, NodeId node) => (
        from pinned in PinnedTo(state, id => id == node)
        select $"{pinned.Location}, and bind mounts do not move. Service {HostPathPins.KeyOf(pinned.Service.Spec)} "
            + (NeverFailsOver(state, pinned.Service)
                ? $"will wait. To run it elsewhere, {pinned.Location.Advice()}"
                : "will start elsewhere without this data (volume failover)."))
        .Concat(UnpinnedPaths.WarningsFor(state, state.Node(node)!));

    private static bool NeverFailsOver(StateSnapshot state, Service service) =>
        VolumeFailover.Of(state, service.Id) == FailoverPolicy.Never;

    private static IEnumerable<(Service Service, PathLocation Location)> PinnedTo(
        StateSnapshot state, Func<NodeId, bool> isSelected) =>
        from service in state.Services.Values
        let pin = HostPathPins.Of(state, service.Spec)
        where pin is not null && isSelected(pin.NodeId)
        select (service, new PathLocation(state, service.Spec, pin));
}
