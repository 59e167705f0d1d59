using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Locality;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Reports the services whose host paths stay on a node that is unavailable. Pure.</summary>
internal static class PathDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) => (
        from use in BoundTo(state, id => VolumeFailover.IsLost(state.Node(id)))
        where use.Waits
        select new Finding(Severity.Warn, "volumes", $"{use.Location}, which is unavailable",
            $"service {use.Service.UniqueName} runs only on that node",
            $"make the node available again; or {use.Location.Advice()}")).Take(MaxFindings);

    /// <summary>The warnings to show when the node is drained or removed.</summary>
    /// <param name="takesPaths">the command moves or restores the paths that have records</param>
    public static IEnumerable<string> WarningsFor(StateSnapshot state, NodeId node, bool takesPaths = false) => (
        from use in BoundTo(state, id => id == node && !(takesPaths && state.AllowsNewFields()))
        select $"{use.Location}, and stays there. Service {use.Service.UniqueName} " + (use.Waits
            ? $"will wait. To run it elsewhere, {use.Location.Advice()}"
            : "will start elsewhere without this data (volume failover)."))
        .Concat(UnboundOn(state, state.Node(node)!));

    private static IEnumerable<(Service Service, PathLocation Location, bool Waits)> BoundTo(
        StateSnapshot state, Func<NodeId, bool> isSelected) =>
        from service in state.Services.Values
        where service.Spec.Template.HasMounts()
        let slots = service.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot) ? state.ReplicasOf(service) : 1
        from copy in Enumerable.Range(1, int.CreateSaturating(slots))
            .SelectMany(slot => PathCopies.Of(state, service.Spec, slot)).Where(copy => isSelected(copy.NodeId)).Take(1)
        select (service, PathLocation.Of(state, service.Spec, copy), service.Spec.Template.AllMounts().Any(mount =>
            EffectiveValues.Of(state, service, mount) is { OnLoss: FailoverPolicy.Never } values
            && PathCopies.Binds(values)));

    /// <summary>The written paths that an upgrade has left unbound, unless their replicas use several nodes.</summary>
    private static IEnumerable<string> UnboundOn(StateSnapshot state, Node node) =>
        from service in state.Services.Values
        where service.Spec is { HasSafeDefaults: false, Mode.Kind: ModeKind.Replicated }
        from mount in WritableMounts.Of(service.Spec.Template).Where(mount => EffectiveValues.Of(state, service, mount)
            is { Backing: Backing.Host, Scope: MountScope.Node, ScopeRow: MountRow.Earlier }).Take(1)
        where state.ActiveTasksOf(service.Id).ToList() is [_, ..] tasks
            && tasks.TrueForAll(task => task.NodeId == node.Id && !VolumeFailover.IsPinnedByData(state, task))
            && state.Nodes.Values.Count(other => NodeEligibility.Allows(other, service.Spec)) > 1
        let path = MountPaths.HostPathOf(mount)
        let flag = Namespaces.Flag(service.Namespace)
        select $"path {path} is not bound to node {node.Description.Hostname}, so service {service.UniqueName} will "
            + "start elsewhere without its data, unless all nodes share the path. To make it wait for this node: "
            + $"swarmnet service scale {service.Spec.Name}=0{flag} && swarmnet volume reset --node "
            + $"{node.Description.Hostname} {ShellWords.Quote(path)}{flag} && "
            + $"swarmnet service scale -d {service.Spec.Name}={state.ReplicasOf(service)}{flag}";
}
