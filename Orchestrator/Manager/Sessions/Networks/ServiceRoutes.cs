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

/// <summary>The routing data that the nodes receive for one service and its tasks, like a Kubernetes Service with its
/// EndpointSlice. A planned outage is the downtime that an update, drain, move or backup causes. Pure.</summary>
/// <remarks><c>stored</c> is the service in the cluster state. <c>effective</c> is that service plus the paths and
/// access rules of earlier revisions whose tasks still get requests. Both are null once the service is removed.
/// <c>before</c> holds the same service's routes from the previous state, whose unchanged records are reused.</remarks>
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

    /// <summary>The keys of the host names and secrets that the routes use. A change to one rebuilds them.</summary>
    public ImmutableArray<string> IndexPrefixes { get; private init; } = [];

    /// <summary>Sent to all nodes, because each forwards the traffic for its published ports and domains.</summary>
    private bool IsClusterWide { get; init; }

    /// <returns>null if there is nothing to send</returns>
    public static ServiceRoutes? Of(StateSnapshot state, ServiceId id, ServiceRoutes? before)
    {
        var stored = state.Service(id);
        var effective = stored is null ? null : EffectiveSpecs.Of(state, stored);
        var routedService = stored is null ? ToRemovedService(state, id) : ToRoutedService(state, stored, effective!);
        if (routedService is null && state.TasksOf(id).IsEmpty)
            return null;
        var hasDomain = routedService?.Http is { Routes.IsEmpty: false };
        var isClusterWide = hasDomain || HasClusterWideTraffic(state, stored, effective, routedService);
        var noneIsReady = !state.TasksOf(id).Values.Any(task => IsReadyOnLiveNode(state, task));
        if (routedService is not null && effective is not null && noneIsReady)
            routedService = WithoutReadyTask(state, effective, routedService);
        var taskRoutes = new TaskRouteBuilder(state, stored, effective, noneIsReady);
        var (tasks, networks, tasksNeedAllNodes) = taskRoutes.Build(id);
        networks.UnionWith(routedService?.Endpoints.Select(endpoint => endpoint.Network.Value) ?? []);
        if (routedService is null && tasks.Count == 0)
            return null;
        var next = new ServiceRoutes
        {
            Service = ReuseUnchanged(before?.Service, routedService),
            Tasks = ReuseUnchanged(before?.Tasks ?? SortedMap<RoutedTask>.Empty, tasks),
            Networks = [.. networks.Select(network => new NetworkId(network))],
            IsClusterWide = isClusterWide || tasksNeedAllNodes,
            Certificates = hasDomain ? ServedCertificates.Of(state, effective!) : [],
            IndexPrefixes = effective is null ? [] : GatewayRoutes.IndexPrefixesOf(effective, routedService?.Http),
        };
        return before is not null && next.IsSameAs(before) ? before : next;
    }

    /// <summary>A removed service stays reachable while the services that depend on it are stopping.</summary>
    private static RoutedService? ToRemovedService(StateSnapshot state, ServiceId id) =>
        RemovalOrder.StillServing(state, id) is { } removed ? ToRoutedService(state, removed, removed) : null;

    public static bool IsReadyOnLiveNode(StateSnapshot state, ServiceTask task) =>
        IsReady(task) && task.NodeId is { } node && RouteChanges.IsReachable(state.Node(node));

    /// <summary>The routes while a domain moves between two services. That can take several API requests: one removes
    /// the domain from its old service, and a later one adds it to the new one. In between, the nodes keep serving the
    /// old routes. Afterwards, the proxies queue the new owner's requests until one of its tasks listens.</summary>
    public static ServiceRoutes DuringCutover(
        DomainCutover cutover, StateSnapshot state, ServiceId id, ServiceRoutes before)
    {
        var next = Of(state, id, before) ?? None;
        if (!cutover.HasNewOwner)
            next = next.WithDomainsOf(before, state);
        else if (next.Service is { Http: { } http } newOwner)
        {
            var queuePolicy = ActivationOptions.HoldPolicyOf(state.Service(id)!.Spec, isInterrupted: true);
            next = next with { Service = newOwner with { Http = http with { Hold = queuePolicy } } };
        }
        next = next with { Service = ReuseUnchanged(before.Service, next.Service) };
        return next.IsSameAs(before) ? before : next;
    }

    /// <param name="networks">the networks that are sent to the node</param>
    public bool IsVisibleTo(ImmutableArray<NetworkId> networks) => IsClusterWide || Networks.Any(networks.Contains);

    /// <summary>Whether every node needs the routes, because of a current or former published port, a former domain, or
    /// the service's role as a forward-auth server.</summary>
    private static bool HasClusterWideTraffic(
        StateSnapshot state, Service? stored, Service? effective, RoutedService? routedService) =>
        effective is { IngressPorts.IsEmpty: false } || HadDomain(state, stored)
        || WorkloadPorts.MayHaveConnections(state, effective) || routedService?.Http is { IsAuthServer: true };

    /// <summary>Keeps the previous domains, with their access rules, certificates and target ports.</summary>
    private ServiceRoutes WithDomainsOf(ServiceRoutes before, StateSnapshot state)
    {
        // A removed service keeps no addresses or ports, because another service may already have them.
        var routedService = Service;
        if (routedService is null && before.Service is { } removed)
            routedService = removed with { Endpoints = [], Ports = [] };
        if (routedService is null)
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
            Service = routedService with { Http = http },
            Tasks =
                http.Routes.IsEmpty ? Tasks : ReuseUnchanged(before.Tasks, [.. Tasks.Values.Select(WithPreviousPort)]),
            IsClusterWide = true,
            Certificates = before.Certificates,
            IndexPrefixes = before.IndexPrefixes,
        };

        RoutedTask WithPreviousPort(RoutedTask task)
        {
            if (!before.Tasks.TryGetValue(task.Id.Value, out var known))
                return task;
            // The tasks of a removed service serve its domains until the cutover ends.
            var isRemoved = state.Service(routedService.Id) is null;
            var staysReady = isRemoved && known.IsReady && state.Task(task.Id)!.Status.IsServing;
            return task with
            {
                HttpPort = known.HttpPort > 0 ? known.HttpPort : task.HttpPort, IsReady = task.IsReady || staysReady,
            };
        }
    }

    /// <summary>Adjusts a service that has no ready task. During a planned outage, the nodes queue new TCP connections
    /// for the new task. Otherwise DNS returns the task that is starting.</summary>
    private static RoutedService WithoutReadyTask(StateSnapshot state, Service service, RoutedService routed)
    {
        var starting = SingleReplicas.StartingTaskOf(state, service);
        // Other tasks may have to reach the starting one before it can become healthy: the members of its database
        // cluster, or a proxy through which its health check goes. So connections wait only until it listens.
        var isListening = starting is { } id && state.Task(id)!.Status.Detected is { Listening.IsEmpty: false };
        var queuesConnections = !isListening && PlannedOutages.QueuesConnections(state, service)
            && (starting is null || DatabasePeers.OthersOf(state, service).IsEmpty);
        return queuesConnections ? routed with { HoldsConnections = true } : routed with { Starting = starting };
    }

    /// <summary>After a domain's removal, nodes still need the task routes, or they reset in-flight requests.</summary>
    private static bool HadDomain(StateSnapshot state, Service? service) =>
        service is not null && state.Revision(service.Id, service.Revision - 1) is { } previous
        && GatewayOptions.Domains.IsSet(previous.Spec);

    public static bool IsReady(ServiceTask task) => task.Status.IsServing && task.Desired <= TaskState.Complete
        && !task.IsIsolated && (task.Suspension is null || Suspensions.HasResumed(task));

    /// <summary>The task is suspended, for example for a backup. Its node may resume it at a time when no manager is
    /// available to update the routes.</summary>
    public static bool MayResume(ServiceTask task) => task.Suspension is not null && ShouldRun(task)
        && task.Suspension.PhaseIn(task.Status) is not null; // the node has begun the suspension

    public static bool ShouldRun(ServiceTask task) => task.Desired is TaskState.Running or TaskState.Complete;

    /// <summary>A replacement that may start, and so may become ready while no manager can update the routes.</summary>
    public static bool IsTakingOver(ServiceTask task) => task is
    {
        MayStart: true, Desired: <= TaskState.Running, Restart: not null, Status.State: < TaskState.Running,
    };

    private static RoutedService? ToRoutedService(StateSnapshot state, Service service, Service effective)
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
            BySource = ServiceOptions.BalanceBySource.Of(service.Spec), // session affinity by client IP
            Stack = service.Spec.Labels.GetValueOrDefault(StackLabels.Namespace, ""),
            PublishesNotReady = ServiceOptions.PublishNotReady.Of(service.Spec),
            IsSingle = SingleReplicas.IsSingle(state, service),
            Http = HttpServices.Of(state, effective),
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

    private static RoutedService? ReuseUnchanged(RoutedService? before, RoutedService? next) =>
        before is not null && next is not null && Canonical.Same(before, next) ? before : next;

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
        left.IsReady == right.IsReady && left.Node == right.Node && left.Name == right.Name
        && left.IsTakingOver == right.IsTakingOver && left.IsFallback == right.IsFallback
        && left.AwaitsMinReady == right.AwaitsMinReady
        && left.HttpPort == right.HttpPort && left.Revision == right.Revision && left.IsSuspended == right.IsSuspended
        && left.IsDesired == right.IsDesired && left.Aliases.AsSpan().SequenceEqual(right.Aliases.AsSpan())
        && left.Addresses.AsSpan().SequenceEqual(right.Addresses.AsSpan())
        && left.Ports.AsSpan().SequenceEqual(right.Ports.AsSpan()) && left.Targets.SequenceEqual(right.Targets);

    private bool IsSameAs(ServiceRoutes right) =>
        ReferenceEquals(Service, right.Service) && ReferenceEquals(Tasks, right.Tasks)
        && IsClusterWide == right.IsClusterWide && Networks.AsSpan().SequenceEqual(right.Networks.AsSpan())
        && IndexPrefixes.SequenceEqual(right.IndexPrefixes) && Certificates.SequenceEqual(right.Certificates);
}
