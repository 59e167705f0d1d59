using Orchestrator.Control.Access;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Builds the routes to one service's tasks, like the endpoints of a Kubernetes EndpointSlice.</summary>
/// <remarks>A task with a route can be reached at its address. Whether load balancing also sends it new connections
/// is a separate decision: see <see cref="Exposure"/>. A live node is one that is not marked as down.</remarks>
/// <param name="stored">the service in the cluster state; null once removed</param>
/// <param name="effective">the stored service plus the routes and ports of old tasks; null once removed</param>
/// <param name="routing">null once the service is removed</param>
/// <param name="noneIsReady">no task on a live node is ready, so tasks on down nodes may get the traffic</param>
internal sealed class TaskRouteBuilder(
    StateSnapshot state, Service? stored, Service? effective, BackendRouting? routing, bool noneIsReady)
{
    /// <summary>Old tasks that keep running during an update. The HTTP proxies use them last.</summary>
    private readonly HashSet<TaskId> _fallbacks = stored is null ? [] : FallbackTasks.Fallbacks(state, stored);

    private readonly HashSet<TaskId> _awaitingMinReady =
        stored is null ? [] : FallbackTasks.AwaitingMinReady(state, stored);

    private enum Exposure
    {
        None,

        /// <summary>For a new task within its minReadySeconds. Only the HTTP proxies use it: they can retry.</summary>
        ProxiesOnly,

        All,
    }

    public List<RoutedTask> Build(ServiceId id)
    {
        var routes = new List<RoutedTask>();
        foreach (var task in state.TasksOf(id).Values)
        {
            if (task.Addresses.IsEmpty || !task.Status.State.HoldsResources())
                continue;
            if (task.NodeId is not { } nodeId || state.Node(nodeId) is not { } node || !HasRoute(task, node))
                continue;
            var route = ToRoutedTask(task, node);
            routes.Add(task.IsIsolated ? Isolated(route) : PortTargets.RestrictToSlots(route, effective));
        }
        return routes;
    }

    /// <summary>A down node may still forward packets, so its irreplaceable tasks keep their routes.</summary>
    private bool HasRoute(ServiceTask task, Node node) =>
        RouteChanges.IsReachable(node) || (RouteChanges.MayCarryTraffic(node) && IsIrreplaceable(task));

    /// <summary>One of the last ready tasks, a database's primary, or a task with local or shared data.</summary>
    private bool IsIrreplaceable(ServiceTask task)
    {
        if ((noneIsReady && TaskRouting.IsReady(task)) || task.Status.IsPrimary)
            return true;
        return TaskRouting.ShouldRun(task)
            && (LocalData.Has(state, task) || WritableMounts.Of(state.SpecOf(task).Template).Any());
    }

    private RoutedTask ToRoutedTask(ServiceTask task, Node node)
    {
        var spec = state.SpecOf(task);
        var exposure = ExposureOf(task);
        return new RoutedTask
        {
            Id = task.Id,
            Service = task.ServiceId,
            Name = state.NameOf(task),
            Namespace = spec.Namespace,
            Node = node.Number,
            Addresses = WorkloadPorts.ReachableAddresses(
                state, task, effective, PortTargets.DefaultRouteFirst(state, task)),
            Aliases = TaskAliases.Of(task, spec, node),
            Subdomain = IdentityOptions.Subdomain.Of(spec),
            IsDesired = TaskRouting.ShouldRun(task), // DNS lists it if the service publishes unready addresses
            Revision = task.Revision,
            HttpPort = HttpPortOf(task),
            Nameservers = spec.Template.Container.Dns?.Nameservers ?? [],
            HasEngineNetwork = spec.Template.Networks.Any( // also on a network of another driver, such as a bridge
                joined => task.Addresses.All(address => address.Network.Value != joined.Network)),
            Ports = stored is null ? [] : PortTargets.TargetOverrides(state, task, stored, effective!.IngressPorts),
            IsReady = exposure == Exposure.All,
            AwaitsMinReady = exposure == Exposure.ProxiesOnly,
            IsFallback = _fallbacks.Contains(task.Id),
            BlocksMetadata = MetadataAccess.IsBlocked(state, task),
            IsSuspended = IsStoppedBySuspension(task), // the proxies skip it
            IsTakingOver = noneIsReady && TaskRouting.IsTakingOver(task), // for use while the managers are unreachable
        };
    }

    private int HttpPortOf(ServiceTask task) => routing switch
    {
        null => 0,
        { Revisions.IsEmpty: true } => TargetPorts.Infer(state, routing.Union, task),
        _ => TargetPorts.Infer(state, routing.Union with { Spec = routing.SpecOf(task.Revision) }, task),
    };

    private Exposure ExposureOf(ServiceTask task)
    {
        if (noneIsReady)
            return IsLastResort(task) ? Exposure.All : Exposure.None;
        if (!TaskRouting.IsReadyOnLiveNode(state, task))
            return Exposure.None;
        var awaitsMinReady = _awaitingMinReady.Contains(task.Id) && !_fallbacks.Contains(task.Id);
        return awaitsMinReady ? Exposure.ProxiesOnly : Exposure.All;
    }

    /// <summary>A ready task on a down node, a suspended task, or a task that has yet to stop.</summary>
    private bool IsLastResort(ServiceTask task) =>
        TaskRouting.IsReady(task) || TaskRouting.MayResume(task) || IsFinishingLongRequest(task);

    /// <summary>During the downtime of an update, drain, move or backup, a task that delays its stop for a long request
    /// keeps accepting other requests. They would otherwise be queued until the long request ends.</summary>
    private bool IsFinishingLongRequest(ServiceTask task) =>
        task.Status is { AwaitsLongRequest: true, State: TaskState.Running } && effective is not null
        && PlannedOutages.Interrupts(state, effective);

    /// <summary>The task is stopped for a while, as for a backup. It has not resumed, nor delayed that stop.</summary>
    private static bool IsStoppedBySuspension(ServiceTask task) =>
        TaskRouting.MayResume(task) && !TaskRouting.IsReady(task) && !task.Status.AwaitsLongRequest;

    /// <summary>A task that restores a database dump keeps its outgoing routes, but clients cannot find it.</summary>
    private static RoutedTask Isolated(RoutedTask routed) => routed with
    {
        Name = $"isolated-{routed.Id}", Aliases = [], IsReady = false, IsDesired = false, IsTakingOver = false,
    };
}
