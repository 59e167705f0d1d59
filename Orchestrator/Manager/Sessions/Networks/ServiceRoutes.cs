using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>
/// A service and its tasks as sent to the nodes, like a Kubernetes Service with its EndpointSlice. Each <c>Routed</c>
/// record is one row of the nodes' routing table. A task "serves" if it may receive new connections. Pure.
/// </summary>
internal sealed record ServiceRoutes
{
    public static ServiceRoutes None { get; } = new();

    /// <summary>Null if the service was removed and its last tasks are stopping.</summary>
    public RoutedService? Service { get; private init; }

    /// <summary>Tasks that have addresses and are on their nodes, by id.</summary>
    public SortedMap<RoutedTask> Tasks { get; private init; } = SortedMap<RoutedTask>.Empty;

    /// <summary>The service is sent to the nodes that are on any of these networks.</summary>
    public ImmutableArray<NetworkId> Networks { get; private init; } = [];

    public ImmutableArray<ServedCertificate> Certificates { get; private init; } = [];

    /// <inheritdoc cref="GatewayRoutes.InputsOf"/>
    public ImmutableArray<string> Inputs { get; private init; } = [];

    /// <summary>Sent to all nodes, because each forwards the traffic for its published ports and domains.</summary>
    private bool IsClusterWide { get; init; }

    /// <param name="before">the routes of an earlier state; unchanged rows keep their objects</param>
    /// <returns>null if there is nothing to send</returns>
    public static ServiceRoutes? Of(StateSnapshot state, ServiceId id, ServiceRoutes? before)
    {
        var stored = state.Service(id); // null once the service is removed
        var served = stored is null ? null : ServedSpecs.Of(state, stored); // keeps gateway rules that old tasks need
        var routed = stored ?? RemovalOrder.StillServing(state, id); // dependents can still reach a removed service
        var row = routed is null ? null : ServiceRow(state, routed, served ?? routed);
        if (row is null && state.TasksOf(id).IsEmpty)
            return null;
        var hasDomain = row?.Http is { Routes.IsEmpty: false };
        var isClusterWide = hasDomain || HasClusterWideTraffic(state, stored, served, row);
        var noneServes = !state.TasksOf(id).Values.Any(task => ServesOnLiveNode(state, task));
        if (row is not null && served is not null && noneServes)
            row = WithoutServingTask(state, served, row);
        var (tasks, networks, tasksNeedAllNodes) = TaskRows(state, id, stored, served, noneServes);
        networks.UnionWith(row?.Endpoints.Select(endpoint => endpoint.Network.Value) ?? []);
        if (row is null && tasks.Count == 0)
            return null;
        var next = new ServiceRoutes
        {
            Service = before?.Service is { } known && row is not null && Canonical.Same(known, row) ? known : row,
            Tasks = ReuseUnchanged(before?.Tasks ?? SortedMap<RoutedTask>.Empty, tasks),
            Networks = [.. networks.Select(network => new NetworkId(network))],
            IsClusterWide = isClusterWide || tasksNeedAllNodes,
            Certificates = hasDomain ? ServedCertificates.Of(state, served!) : [],
            Inputs = served is null ? [] : GatewayRoutes.InputsOf(served, row?.Http),
        };
        return before is not null && next.IsSameAs(before) ? before : next;
    }

    private static bool ServesOnLiveNode(StateSnapshot state, ServiceTask task) =>
        Serves(task) && task.NodeId is { } node && RouteChanges.IsReachable(state.Node(node));

    private static (List<RoutedTask> Rows, SortedSet<string> Networks, bool NeedAllNodes) TaskRows(
        StateSnapshot state, ServiceId id, Service? stored, Service? service, bool noneServes)
    {
        var (rows, networks) = (new List<RoutedTask>(), new SortedSet<string>(StringComparer.Ordinal));
        var needAllNodes = false;
        // During an update, a fallback is an old task that keeps running. A new task within minReadySeconds gets
        // requests only through the proxies, which can retry them on a fallback.
        var fallbacks = stored is null ? [] : FallbackTasks.Fallbacks(state, stored);
        var awaitingMinReady = stored is null ? [] : FallbackTasks.AwaitingMinReady(state, stored);
        foreach (var task in state.TasksOf(id).Values)
        {
            if (TaskRow(state, task, service, noneServes) is not { } row)
                continue;
            if (fallbacks.Contains(task.Id))
                row = row with { IsFallback = true };
            else if (row.Serves && !noneServes && awaitingMinReady.Contains(task.Id))
                row = row with { Serves = false, AwaitsMinReady = true };
            rows.Add(task.IsIsolated ? Isolated(row) : SlotPorts.Restrict(row, service));
            networks.UnionWith(row.Addresses.Select(address => address.Network.Value));
            needAllNodes |= NeedsAllNodes(state.SpecOf(task), isRemoved: service is null);
        }
        return (rows, networks, needAllNodes);
    }

    /// <summary>As <see cref="Of"/>, while a domain moves between two services.</summary>
    public static ServiceRoutes DuringHandover(
        DomainHandover handover, StateSnapshot state, ServiceId id, ServiceRoutes before)
    {
        var next = Of(state, id, before) ?? None;
        if (!handover.HasNewOwner)
            next = next.WithDomainsOf(before, state);
        else if (next.Service is { Http: { } http } row) // the proxies queue requests while the new owner starts
        {
            var queueing = ActivationOptions.HoldPolicyOf(state.Service(id)!.Spec, isInterrupted: true);
            next = next with { Service = row with { Http = http with { Hold = queueing } } };
        }
        if (before.Service is { } known && next.Service is { } sent && Canonical.Same(known, sent))
            next = next with { Service = known };
        return next.IsSameAs(before) ? before : next;
    }

    /// <param name="networks">the networks that are sent to the node</param>
    public bool IsVisibleTo(ImmutableArray<NetworkId> networks) => IsClusterWide || Networks.Any(networks.Contains);

    /// <summary>Whether every node needs the routes, because of a current or former published port, a former domain, or
    /// the service's role as a forward-auth server.</summary>
    private static bool HasClusterWideTraffic(
        StateSnapshot state, Service? stored, Service? served, RoutedService? row) =>
        served is { IngressPorts.IsEmpty: false } || HadDomain(state, stored)
        || WorkloadPorts.MayHaveConnections(state, served) || row?.Http is { IsAuthServer: true };

    private static bool NeedsAllNodes(ServiceSpec taskSpec, bool isRemoved) =>
        taskSpec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true
        || (isRemoved && GatewayOptions.Domains.IsSet(taskSpec));

    /// <summary>Keeps the previous domains, with their access rules, certificates and target ports.</summary>
    private ServiceRoutes WithDomainsOf(ServiceRoutes before, StateSnapshot state)
    {
        // Another service may already have the addresses and ports of a removed one.
        var row = Service ?? (before.Service is { } removed ? removed with { Endpoints = [], Ports = [] } : null);
        if (row is null)
            return this;
        var current = Service?.Http ?? new HttpService();
        var http = before.Service?.Http is { Routes.IsEmpty: false } earlier
            ? earlier with
            {
                MeshPorts = current.MeshPorts, IsAuthServer = current.IsAuthServer, Hold = current.Hold ?? earlier.Hold,
            }
            : current with { Routes = [] };
        return this with
        {
            Service = row with { Http = http },
            Tasks =
                http.Routes.IsEmpty ? Tasks : ReuseUnchanged(before.Tasks, [.. Tasks.Values.Select(WithPreviousPort)]),
            IsClusterWide = true,
            Certificates = before.Certificates,
            Inputs = before.Inputs,
        };

        RoutedTask WithPreviousPort(RoutedTask task)
        {
            if (!before.Tasks.TryGetValue(task.Id.Value, out var known))
                return task;
            // The tasks of a removed service serve its domains until the handover ends.
            var isRetained = state.Service(row.Id) is null && known.Serves && state.Task(task.Id)!.Status.IsServing;
            return task with
            {
                HttpPort = known.HttpPort > 0 ? known.HttpPort : task.HttpPort, Serves = task.Serves || isRetained,
            };
        }
    }

    /// <summary>For a service without a ready task. During a planned replacement, new connections wait for the new
    /// task. Otherwise DNS returns the task that is starting.</summary>
    private static RoutedService WithoutServingTask(StateSnapshot state, Service service, RoutedService row)
    {
        var starting = SingleReplicas.StartingTaskOf(state, service);
        // The peers of a database cluster's member may have to reach it before it is healthy.
        var holdsConnections = PlannedOutages.HoldsConnections(state, service)
            && (starting is null || DatabasePeers.OthersOf(state, service).IsEmpty);
        return holdsConnections ? row with { HoldsConnections = true } : row with { Starting = starting };
    }

    /// <summary>A former domain still needs the task routes: without them, nodes reset in-flight requests.</summary>
    private static bool HadDomain(StateSnapshot state, Service? service) =>
        service is not null && state.Revision(service.Id, service.Revision - 1) is { } previous
        && GatewayOptions.Domains.IsSet(previous.Spec);

    /// <param name="noneServes">no task on a live node serves, so tasks on down nodes may get the traffic</param>
    private static RoutedTask? TaskRow(StateSnapshot state, ServiceTask task, Service? service, bool noneServes)
    {
        if (task.Addresses.IsEmpty || !task.Status.State.HoldsResources())
            return null;
        if (task.NodeId is not { } id || state.Node(id) is not { } node)
            return null;
        if (!RouteChanges.IsReachable(node) && !StaysRoutedOnDownNode(state, task, node, noneServes))
            return null;
        var spec = state.SpecOf(task);
        return new RoutedTask
        {
            Id = task.Id,
            Service = task.ServiceId,
            Name = state.NameOf(task),
            Namespace = spec.Namespace,
            Node = node.Number,
            Addresses = WorkloadPorts.ReachableAddresses(state, task, service, DefaultRouteFirst(state, task)),
            Aliases = TaskAliases.Of(task, spec, node),
            Subdomain = IdentityOptions.Subdomain.Of(spec),
            IsDesired = ShouldRun(task),
            Revision = task.Revision,
            HttpPort = service is null ? 0 : TargetPorts.Of(state, service, task),
            Targets = service is null ? [] : TargetPorts.RouteOverridesOf(state, service, task),
            Nameservers = spec.Template.Container.Dns?.Nameservers ?? [],
            HasEngineNetwork = spec.Template.Networks.Any(
                joined => task.Addresses.All(address => address.Network.Value != joined.Network)),
            Serves = noneServes ? IsLastResort(state, task, service) : ServesOnLiveNode(state, task),
            IsSuspended = MayResume(task) && !Serves(task) && !task.Status.AwaitsLongRequest,
            IsTakingOver = noneServes && IsTakingOver(task),
            Ports = service is null || service.TemplateRevision == task.Revision
                ? []
                : TargetOverrides(WorkloadPorts.Of(state, task, service), service.IngressPorts),
        };
    }

    /// <summary>A down node may still forward packets, so its irreplaceable tasks keep their routes.</summary>
    private static bool StaysRoutedOnDownNode(StateSnapshot state, ServiceTask task, Node node, bool noneServes) =>
        RouteChanges.MayCarryTraffic(node)
        && ((noneServes && Serves(task)) || task.Status.IsPrimary || (ShouldRun(task) && IsStateful(state, task)));

    /// <summary>Whether the task gets the traffic when no task serves on a live node.</summary>
    private static bool IsLastResort(StateSnapshot state, ServiceTask task, Service? service) =>
        Serves(task) || MayResume(task) || ServesUntilItStops(state, task, service);

    /// <summary>A task that is waiting for a long request before it stops continues to accept other requests, which
    /// would otherwise have to wait too.</summary>
    private static bool ServesUntilItStops(StateSnapshot state, ServiceTask task, Service? service) =>
        task.Status is { AwaitsLongRequest: true, State: TaskState.Running } && service is not null
        && PlannedOutages.Interrupts(state, service);

    /// <summary>A task that restores a database dump keeps its outgoing routes, but clients cannot find it.</summary>
    private static RoutedTask Isolated(RoutedTask row) => row with
    {
        Name = $"isolated-{row.Id}", Aliases = [], Serves = false, IsDesired = false, IsTakingOver = false,
    };

    /// <summary>The task has local data or writes to shared storage, so no other task can substitute for it.</summary>
    private static bool IsStateful(StateSnapshot state, ServiceTask task) =>
        LocalData.Has(state, task) || WritableMounts.Of(state.SpecOf(task).Template).Any();

    /// <summary>
    /// Published ports and proxies use the first address, which must be on the interface that replies leave by:
    /// otherwise <c>rp_filter</c> drops the request, and a UDP reply has the wrong source. The node prefers a network
    /// that is not internal, and then one on which the task has an IPv6 address.
    /// </summary>
    private static ImmutableArray<NetworkAddress> DefaultRouteFirst(StateSnapshot state, ServiceTask task)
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
    /// <param name="original">the ports that the task was created with</param>
    /// <param name="now">the ports that the service publishes now</param>
    private static ImmutableArray<PortConfig> TargetOverrides(
        ImmutableArray<PortConfig> original, ImmutableArray<PortConfig> now)
    {
        return [.. now.Select(port => port with { Target = TargetOf(port) }).Except(now)];

        uint TargetOf(PortConfig port)
        {
            var known = original.Where(old => old.Mode == port.Mode && old.Protocol == port.Protocol).ToArray();
            return (known.FirstOrDefault(old => old.Published == port.Published)
                ?? known.FirstOrDefault(old => old.Target == port.Target))?.Target ?? 0;
        }
    }

    public static bool Serves(ServiceTask task) => task.Status.IsServing && task.Desired <= TaskState.Complete
        && !task.IsIsolated && (task.Suspension is null || Suspensions.HasResumed(task));

    /// <summary>The task is suspended, for example for a backup. Its node may resume it at a time when no manager is
    /// available to update the routes.</summary>
    public static bool MayResume(ServiceTask task) => task.Suspension is not null && ShouldRun(task)
        && task.Suspension.PhaseIn(task.Status) is not null;

    public static bool ShouldRun(ServiceTask task) => task.Desired is TaskState.Running or TaskState.Complete;

    /// <summary>A replacement that may start, and so may become ready while no manager can update the routes.</summary>
    public static bool IsTakingOver(ServiceTask task) => task is
    {
        MayStart: true, Desired: <= TaskState.Running, Restart: not null, Status.State: < TaskState.Running,
    };

    /// <param name="served">the service with the domains and access rules that apply now</param>
    private static RoutedService? ServiceRow(StateSnapshot state, Service service, Service served)
    {
        var networks = state.NetworksOf(service.Spec);
        if (networks.IsEmpty)
            return null;
        return new RoutedService
        {
            Id = service.Id,
            Name = service.Spec.Name,
            Namespace = service.Namespace,
            Endpoints = [.. networks.Select(network => EndpointOf(service, network))],
            Ports = service.IngressPorts,
            BySource = ServiceOptions.BalanceBySource.Of(service.Spec),
            Stack = service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
            PublishesNotReady = ServiceOptions.PublishNotReady.Of(service.Spec),
            IsSingle = SingleReplicas.IsSingle(state, service),
            Http = HttpServices.Of(state, served),
            Policy = NetworkPolicies.Of(state, service),
            Primary = service.PrimaryAddresses.IsEmpty ? null : Primaries.Of(state, service.Id)?.Id,
        };
    }

    private static RoutedEndpoint EndpointOf(Service service, SwarmNetwork network)
    {
        var address = service.VirtualAddresses.FirstOrDefault(known => known.Network == network.Id);
        var attachment = service.Spec.Template.Networks.FirstOrDefault(joined => joined.Network == network.Id.Value);
        return new RoutedEndpoint
        {
            Network = network.Id,
            Address = address?.Address ?? "",
            Address6 = address?.Address6 ?? "",
            Aliases = attachment?.Aliases ?? [],
            PrimaryAddress = service.PrimaryAddresses.FirstOrDefault(known => known.Network == network.Id),
        };
    }

    private static SortedMap<RoutedTask> ReuseUnchanged(SortedMap<RoutedTask> before, List<RoutedTask> tasks)
    {
        var merged = before.ToBuilder();
        foreach (var task in tasks)
            if (!before.TryGetValue(task.Id.Value, out var known) || !AreEqual(known, task))
                merged[task.Id.Value] = task;
        if (merged.Count > tasks.Count)
            foreach (var removed in before.Keys.Except(tasks.Select(task => task.Id.Value), StringComparer.Ordinal))
                merged.Remove(removed);
        return merged.ToImmutable();
    }

    private static bool AreEqual(RoutedTask left, RoutedTask right) =>
        left.Serves == right.Serves && left.Node == right.Node && left.Name == right.Name
        && left.IsTakingOver == right.IsTakingOver && left.IsFallback == right.IsFallback
        && left.AwaitsMinReady == right.AwaitsMinReady
        && left.HttpPort == right.HttpPort && left.Revision == right.Revision && left.IsSuspended == right.IsSuspended
        && left.IsDesired == right.IsDesired && left.Aliases.AsSpan().SequenceEqual(right.Aliases.AsSpan())
        && left.Addresses.AsSpan().SequenceEqual(right.Addresses.AsSpan())
        && left.Ports.AsSpan().SequenceEqual(right.Ports.AsSpan()) && left.Targets.SequenceEqual(right.Targets);

    private bool IsSameAs(ServiceRoutes right) =>
        ReferenceEquals(Service, right.Service) && ReferenceEquals(Tasks, right.Tasks)
        && IsClusterWide == right.IsClusterWide && Networks.AsSpan().SequenceEqual(right.Networks.AsSpan())
        && Inputs.SequenceEqual(right.Inputs) && Certificates.SequenceEqual(right.Certificates);
}
