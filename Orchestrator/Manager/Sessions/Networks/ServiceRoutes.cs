using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Services;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The routing data that the nodes receive for one service and its tasks, like a Kubernetes Service with its
/// EndpointSlice. Pure.</summary>
internal sealed record ServiceRoutes
{
    public static ServiceRoutes None { get; } = new();

    /// <summary>Null if the service was removed and its last tasks are stopping.</summary>
    public RoutedService? Service { get; init; }

    /// <summary>Tasks that have addresses and are on their nodes, by id.</summary>
    public SortedMap<RoutedTask> Tasks { get; init; } = SortedMap<RoutedTask>.Empty;

    /// <summary>The service is sent to the nodes that are on any of these networks.</summary>
    public ImmutableArray<NetworkId> Networks { get; init; } = [];

    public ImmutableArray<ServedCertificate> Certificates { get; init; } = [];

    /// <summary>The keys of the host names and secrets that the routes use. A change to one rebuilds them.</summary>
    public ImmutableArray<string> IndexPrefixes { get; init; } = [];

    /// <summary>Sent to all nodes, because each forwards the traffic for published ports and domains, current or
    /// former, and its proxy may call a forward-auth server.</summary>
    public bool IsClusterWide { get; init; }

    /// <param name="before">the previous routes, whose unchanged records are reused</param>
    /// <returns>null if there is nothing to send</returns>
    public static ServiceRoutes? Of(StateSnapshot state, ServiceId id, ServiceRoutes? before)
    {
        var noneIsReady = !state.TasksOf(id).Values.Any(task => TaskRouting.IsReadyOnLiveNode(state, task));
        var next = state.Service(id) is { } service
            ? OfService(state, service, noneIsReady, before ?? None)
            : OfRemovedService(state, id, noneIsReady, before ?? None);
        if (next is { Service: null, Tasks.IsEmpty: true })
            return null;
        return before is not null && next.IsSameAs(before) ? before : next;
    }

    /// <param name="networks">the networks that are sent to the node</param>
    public bool IsVisibleTo(ImmutableArray<NetworkId> networks) => IsClusterWide || Networks.Any(networks.Contains);

    private static ServiceRoutes OfService(StateSnapshot state, Service stored, bool noneIsReady, ServiceRoutes before)
    {
        var routing = new BackendRouting(state, stored);
        var holdsPorts = FormerPorts.Held(state, stored).Any();
        var effective = holdsPorts
            ? routing.Union with { IngressPorts = stored.IngressPorts.AddRange(FormerPorts.Served(state, stored)) }
            : routing.Union;
        var service = RoutedServices.Of(state, stored, effective);
        if (service?.Http is { Routes.IsEmpty: false } http)
            service = service with { Http = http with { Revisions = HttpServices.RevisionsOf(state, routing) } };
        if (service is not null && noneIsReady)
            service = RoutedServices.WithoutReadyTask(state, effective, service);
        var tasks = new TaskRouteBuilder(state, stored, effective, routing, noneIsReady).Build(stored.Id);
        var hasDomain = service?.Http is { Routes.IsEmpty: false };
        return Assemble(service, tasks, before) with
        {
            IsClusterWide = hasDomain || HadDomain(state, stored) || service?.Http is { IsAuthServer: true }
                || !effective.IngressPorts.IsEmpty || WorkloadPorts.MayHaveConnections(state, effective)
                || SpecsOf(tasks, stored.Id, state).Any(PortTargets.HasIngressPort),
            Certificates = hasDomain ? ServedCertificates.Of(state, effective) : [],
            IndexPrefixes = GatewayRoutes.IndexPrefixesOf(routing, service?.Http, holdsPorts),
        };
    }

    /// <summary>A removed service has no domains or published ports. It stays reachable while the services that depend
    /// on it are stopping. Its tasks keep their routes until they end, for the requests that are in flight.</summary>
    private static ServiceRoutes OfRemovedService(
        StateSnapshot state, ServiceId id, bool noneIsReady, ServiceRoutes before)
    {
        var service = RemovalOrder.StillServing(state, id) is { } last ? RoutedServices.Of(state, last, last) : null;
        var tasks = new TaskRouteBuilder(state, stored: null, effective: null, routing: null, noneIsReady).Build(id);
        return Assemble(service, tasks, before) with
        {
            IsClusterWide = service?.Http is { IsAuthServer: true }
                || SpecsOf(tasks, id, state)
                    .Any(spec => PortTargets.HasIngressPort(spec) || GatewayOptions.Domains.IsSet(spec)),
        };
    }

    private static ServiceRoutes Assemble(RoutedService? service, List<RoutedTask> tasks, ServiceRoutes before)
    {
        var networks = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var task in tasks)
            networks.UnionWith(task.Addresses.Select(address => address.Network.Value));
        networks.UnionWith(service?.Endpoints.Select(endpoint => endpoint.Network.Value) ?? []);
        return new ServiceRoutes
        {
            Service = ReuseUnchanged(before.Service, service),
            Tasks = ReuseUnchanged(before.Tasks, tasks),
            Networks = [.. networks.Select(network => new NetworkId(network))],
        };
    }

    private static IEnumerable<ServiceSpec> SpecsOf(List<RoutedTask> tasks, ServiceId id, StateSnapshot state) =>
        tasks.Select(task => state.Revision(id, task.Revision)!.Spec);

    /// <summary>After a domain's removal, nodes still need the task routes, or they reset in-flight requests.</summary>
    private static bool HadDomain(StateSnapshot state, Service service) =>
        state.Revision(service.Id, service.Revision - 1) is { } previous && GatewayOptions.Domains.IsSet(previous.Spec);

    public static RoutedService? ReuseUnchanged(RoutedService? before, RoutedService? next) =>
        before is not null && next is not null && Canonical.Same(before, next) ? before : next;

    public static SortedMap<RoutedTask> ReuseUnchanged(SortedMap<RoutedTask> before, List<RoutedTask> tasks)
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
        && left.AwaitsMinReady == right.AwaitsMinReady && left.BlocksMetadata == right.BlocksMetadata
        && left.HttpPort == right.HttpPort && left.Revision == right.Revision && left.IsSuspended == right.IsSuspended
        && left.IsDesired == right.IsDesired && left.Aliases.AsSpan().SequenceEqual(right.Aliases.AsSpan())
        && left.Addresses.AsSpan().SequenceEqual(right.Addresses.AsSpan())
        && left.Ports.AsSpan().SequenceEqual(right.Ports.AsSpan());

    public bool IsSameAs(ServiceRoutes right) =>
        ReferenceEquals(Service, right.Service) && ReferenceEquals(Tasks, right.Tasks)
        && IsClusterWide == right.IsClusterWide && Networks.AsSpan().SequenceEqual(right.Networks.AsSpan())
        && IndexPrefixes.SequenceEqual(right.IndexPrefixes) && Certificates.SequenceEqual(right.Certificates);
}
