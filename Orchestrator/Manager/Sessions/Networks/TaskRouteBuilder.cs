using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Builds the routes to one service's tasks, like the endpoints of a Kubernetes EndpointSlice.</summary>
/// <remarks>The nodes send new connections to the tasks that are <c>IsReady</c>. The other flags mark exceptions:
/// <c>IsFallback</c>: an old task that keeps running during an update. The HTTP proxies use it last.
/// <c>AwaitsMinReady</c>: a new task within minReadySeconds. Only the proxies use it, because they can retry.
/// <c>IsSuspended</c>: a task that is stopped for a while, as for a backup. The proxies skip it.
/// <c>IsTakingOver</c>: a starting replacement. The nodes may use it while the managers are unreachable.</remarks>
/// <param name="effective">the stored service plus the paths and access rules of old tasks; null once removed</param>
/// <param name="noneIsReady">no task on a live node is ready, so tasks on down nodes may get the traffic</param>
internal sealed class TaskRouteBuilder(StateSnapshot state, Service? stored, Service? effective, bool noneIsReady)
{
    private readonly HashSet<TaskId> _fallbacks = stored is null ? [] : FallbackTasks.Fallbacks(state, stored);
    private readonly HashSet<TaskId> _awaitingMinReady =
        stored is null ? [] : FallbackTasks.AwaitingMinReady(state, stored);

    public (List<RoutedTask> Tasks, SortedSet<string> Networks, bool NeedAllNodes) Build(ServiceId id)
    {
        var (tasks, networks) = (new List<RoutedTask>(), new SortedSet<string>(StringComparer.Ordinal));
        var needAllNodes = false;
        foreach (var task in state.TasksOf(id).Values)
        {
            if (ToRoutedTask(task) is not { } routedTask)
                continue;
            tasks.Add(task.IsIsolated ? Isolated(routedTask) : SlotPorts.Restrict(routedTask, effective));
            networks.UnionWith(routedTask.Addresses.Select(address => address.Network.Value));
            needAllNodes |= NeedsAllNodes(state.SpecOf(task), isRemoved: effective is null);
        }
        return (tasks, networks, needAllNodes);
    }

    private static bool NeedsAllNodes(ServiceSpec taskSpec, bool isRemoved) =>
        taskSpec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true
        || (isRemoved && GatewayOptions.Domains.IsSet(taskSpec));

    private RoutedTask? ToRoutedTask(ServiceTask task)
    {
        if (task.Addresses.IsEmpty || !task.Status.State.HoldsResources())
            return null;
        if (task.NodeId is not { } id || state.Node(id) is not { } node)
            return null;
        if (!RouteChanges.IsReachable(node) && !StaysRoutedOnDownNode(task, node))
            return null;
        var spec = state.SpecOf(task);
        var getsTraffic = noneIsReady ? IsLastResort(task) : ServiceRoutes.IsReadyOnLiveNode(state, task);
        var isFallback = _fallbacks.Contains(task.Id);
        var isProxiedOnly = getsTraffic && !noneIsReady && !isFallback && _awaitingMinReady.Contains(task.Id);
        return new RoutedTask
        {
            Id = task.Id,
            Service = task.ServiceId,
            Name = state.NameOf(task),
            Namespace = spec.Namespace,
            Node = node.Number,
            Addresses = WorkloadPorts.ReachableAddresses(state, task, effective, DefaultRouteFirst(task)),
            Aliases = TaskAliases.Of(task, spec, node),
            Subdomain = IdentityOptions.Subdomain.Of(spec),
            IsDesired = ServiceRoutes.ShouldRun(task), // DNS lists it if the service publishes unready addresses
            Revision = task.Revision,
            HttpPort = effective is null ? 0 : TargetPorts.Of(state, effective, task),
            Targets = effective is null ? [] : TargetPorts.RouteOverridesOf(state, effective, task),
            Nameservers = spec.Template.Container.Dns?.Nameservers ?? [],
            HasEngineNetwork = spec.Template.Networks.Any( // also on a network of another driver, such as a bridge
                joined => task.Addresses.All(address => address.Network.Value != joined.Network)),
            IsReady = getsTraffic && !isProxiedOnly,
            IsFallback = isFallback,
            AwaitsMinReady = isProxiedOnly,
            IsSuspended = ServiceRoutes.MayResume(task) && !ServiceRoutes.IsReady(task)
                && !task.Status.AwaitsLongRequest,
            IsTakingOver = noneIsReady && ServiceRoutes.IsTakingOver(task),
            Ports = effective is null || effective.TemplateRevision == task.Revision
                ? []
                : TargetOverrides(WorkloadPorts.Of(state, task, effective), effective.IngressPorts),
        };
    }

    /// <summary>A down node may still forward packets, so its irreplaceable tasks keep their routes.</summary>
    private bool StaysRoutedOnDownNode(ServiceTask task, Node node) => RouteChanges.MayCarryTraffic(node)
        && ((noneIsReady && ServiceRoutes.IsReady(task)) || task.Status.IsPrimary
            || (ServiceRoutes.ShouldRun(task) && IsStateful(task)));

    private bool IsLastResort(ServiceTask task) =>
        ServiceRoutes.IsReady(task) || ServiceRoutes.MayResume(task) || IsFinishingLongRequest(task);

    /// <summary>During the downtime of an update, drain, move or backup, a task that delays its stop for a long request
    /// keeps accepting other requests. They would otherwise be queued until the long request ends.</summary>
    private bool IsFinishingLongRequest(ServiceTask task) =>
        task.Status is { AwaitsLongRequest: true, State: TaskState.Running } && effective is not null
        && PlannedOutages.Interrupts(state, effective);

    /// <summary>A task that restores a database dump keeps its outgoing routes, but clients cannot find it.</summary>
    private static RoutedTask Isolated(RoutedTask routed) => routed with
    {
        Name = $"isolated-{routed.Id}", Aliases = [], IsReady = false, IsDesired = false, IsTakingOver = false,
    };

    /// <summary>The task has local data or writes to shared storage, so no other task can substitute for it.</summary>
    private bool IsStateful(ServiceTask task) =>
        LocalData.Has(state, task) || WritableMounts.Of(state.SpecOf(task).Template).Any();

    /// <summary>Published ports and proxies use the first address, and replies must leave by the same interface:
    /// otherwise <c>rp_filter</c> drops the request, and a UDP reply has the wrong source. Replies take the default
    /// route, for which a node prefers a network that is not internal, then one with IPv6.</summary>
    private ImmutableArray<NetworkAddress> DefaultRouteFirst(ServiceTask task)
    {
        if (task.Addresses.Length == 1)
            return task.Addresses;
        var publishes = state.SpecOf(task).Endpoint is { Ports.IsEmpty: false };
        return
        [
            .. task.Addresses.OrderBy(address => state.Network(address.Network) is { Spec.Internal: true })
                .ThenByDescending(address => address.Address6.Length > 0
                    && (publishes || state.Network(address.Network) is { Spec.Ipv6: true })),
        ];
    }

    /// <summary>When a published port gets a new target, older tasks still receive it on their old target.</summary>
    private static ImmutableArray<PortConfig> TargetOverrides(
        ImmutableArray<PortConfig> taskPorts, ImmutableArray<PortConfig> servicePorts)
    {
        return [.. servicePorts.Select(port => port with { Target = TargetOf(port) }).Except(servicePorts)];

        uint TargetOf(PortConfig port)
        {
            var candidates = taskPorts.Where(old => old.Mode == port.Mode && old.Protocol == port.Protocol).ToArray();
            var samePublishedPort = candidates.FirstOrDefault(old => old.Published == port.Published);
            return (samePublishedPort ?? candidates.FirstOrDefault(old => old.Target == port.Target))?.Target ?? 0;
        }
    }
}
