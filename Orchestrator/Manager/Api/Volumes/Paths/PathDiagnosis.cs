using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Reports services that are pinned ("bound") to the node with their host paths, their "home". Pure.</summary>
internal static class PathDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => (
        from bound in BoundTo(state, id => VolumeFailover.IsLost(state.Node(id)))
        where NeverFailsOver(state, bound.Service)
        select new Finding(Severity.Warn, "volumes", $"{bound.Location}, which is unavailable",
            $"service {PathHomes.KeyOf(bound.Service.Spec)} runs only on that node",
            $"make the node available again; or {bound.Location.Advice()}")).Take(MaxFindings);

    /// <summary>For a drain or the removal of the node.</summary>
    public static IEnumerable<string> WarningsFor(StateSnapshot state, NodeId node) => (
        from bound in BoundTo(state, id => id == node)
        select $"{bound.Location}, and bind mounts do not move. Service {PathHomes.KeyOf(bound.Service.Spec)} "
            + (NeverFailsOver(state, bound.Service)
                ? $"will wait. To run it elsewhere, {bound.Location.Advice()}"
                : "will start elsewhere without this data (volume failover)."))
        .Concat(UnboundPaths.WarningsFor(state, state.Node(node)!));

    private static bool NeverFailsOver(StateSnapshot state, Service service) =>
        VolumeFailover.Of(state, service.Id) == FailoverPolicy.Never;

    private static IEnumerable<(Service Service, PathLocation Location)> BoundTo(
        StateSnapshot state, Func<NodeId, bool> isSelected) =>
        from service in state.Services.Values
        let home = PathHomes.Of(state, service.Spec)
        where home is not null && isSelected(home.NodeId)
        select (service, new PathLocation(state, service.Spec, home));
}
