using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

internal enum RouteConflictKind
{
    SameRoute,

    OtherNamespace,

    OtherTlsMode,

    /// <summary>The service has a domain, and the other object publishes a port of the gateway.</summary>
    OtherPublishesPort,

    /// <summary>The service publishes a port of the gateway, and the other one has a domain.</summary>
    OtherHasDomain,
}

/// <param name="Subject">the service's own route or host; empty for a port</param>
/// <param name="Other">a service, or a standalone container that publishes a port</param>
internal sealed record RouteConflict(RouteConflictKind Kind, string Subject, IStoreObject Other);

/// <summary>Finds services by their HTTP ingress routes (host and path) and by those routes' secrets, and detects
/// conflicts. The API checks for conflicts first, to give a good error message. The Raft state machine checks again, so
/// that only one of two concurrent writes succeeds.</summary>
/// <param name="index">the store's secondary index, with keys like <c>route/example.com/www/PATH#SERVICE</c>. It
/// allows duplicate routes, because older state may contain them, and must still load</param>
/// <param name="findObject">looks up an object by table and key, in any namespace</param>
public sealed class RouteIndex(SortedMap<string> index, Func<Table, string, IStoreObject?> findObject)
{
    private const string Routes = "route/";

    public static RouteIndex Of(StateSnapshot state) =>
        new(state.IndexEntries, (table, key) => StoredKinds.Of(table).Find(state.AllNamespaces, key));

    public static bool HasRoutes(StateSnapshot state) => state.IndexEntries.StartingWith(Routes).Any();

    public static string OnSecret(string ns, string name) => $"route-secret/{ns}/{name.ToLowerInvariant()}/";

    public static IEnumerable<string> IndexKeysOf(Service service) => GatewayPorts.IndexKeysOf(service).Concat(
        GatewayOptions.RoutesOf(service.Spec).Select(route => RoutePrefix(route.Host, route.Path) + service.Key));

    /// <summary>Only route and port changes are checked, so a stored conflict blocks no other update.</summary>
    public static bool NeedsConflictCheck(Service? old, Service service, GatewayPlacement gateway)
    {
        var collides = GatewayPorts.CollisionOf(service, gateway) > 0;
        if (collides && (old is null || GatewayPorts.CollisionOf(old, gateway) == 0))
            return true;
        if (!GatewayOptions.Domains.IsSet(service.Spec))
            return false;
        return old is null || Differs(GatewayOptions.Domains, old, service)
            || Differs(GatewayOptions.Redirects, old, service) || Differs(GatewayOptions.Tls, old, service);
    }

    public Service? AnyServiceWithDomain() => Owners(Routes).FirstOrDefault();

    public Service? OwnerOf(string host, string path) => Owners(RoutePrefix(host, path)).FirstOrDefault();

    public IEnumerable<Service> OwnersOf(string host) => Owners(HostPrefix(host)).DistinctBy(owner => owner.Id);

    /// <summary>The services of a host. For a wildcard, also those of the hosts that it matches.</summary>
    public IEnumerable<Service> OwnersWithin(string host) =>
        Owners(host is ['*', '.', ..] ? ParentPrefix(host) : HostPrefix(host));

    /// <summary>Services and standalone containers that publish a gateway port, which rules out domains.</summary>
    public IEnumerable<IStoreObject> PublishersOf(GatewayPlacement gateway) =>
        GatewayPorts.PrefixesOf(gateway).SelectMany(prefix => index.StartingWith(prefix))
            .Select(pair => findObject(Table.Services, pair.Value) ?? findObject(Table.Standalones, pair.Value)!)
            .Where(publisher => GatewayPorts.CollisionOf(publisher, gateway) > 0);

    /// <summary>Whether no other service has the route, or excludes this service from its host.</summary>
    internal bool IsFree(HttpRoute route, Service service) =>
        !Owners(RoutePrefix(route.Host, route.Path), service).Any() && ConflictOfHost(service, route.Host) is null;

    /// <param name="service">as it is to be stored; its stored version is ignored</param>
    internal RouteConflict? ConflictOf(Service service, GatewayPlacement gateway)
    {
        var publishesGatewayPort = GatewayPorts.CollisionOf(service, gateway) > 0;
        if (publishesGatewayPort && Owners(Routes, service).FirstOrDefault() is { } routed)
            return new(RouteConflictKind.OtherHasDomain, "", routed);
        HttpRoute[] routes = [.. GatewayOptions.RoutesOf(service.Spec)];
        if (routes.Length == 0)
            return null;
        // Namespace conflicts come first, because the other conflicts reveal the owner's name.
        var hostConflict = routes.Select(route => route.Host).Distinct().Select(host => ConflictOfHost(service, host))
            .OfType<RouteConflict>().MaxBy(conflict => conflict.Kind == RouteConflictKind.OtherNamespace);
        if (hostConflict is not null)
            return hostConflict;
        foreach (var ownRoute in routes)
            if (Owners(RoutePrefix(ownRoute.Host, ownRoute.Path), service).FirstOrDefault() is { } owner)
                return new(RouteConflictKind.SameRoute, GatewayOptions.NameOf(ownRoute), owner);
        return PublishersOf(gateway).Where(other => other.Key != service.Key)
            .Select(other => new RouteConflict(RouteConflictKind.OtherPublishesPort, "", other)).FirstOrDefault();
    }

    private RouteConflict? ConflictOfHost(Service service, string host)
    {
        // All services of a host have the same namespace and TLS mode, so checking one is enough.
        var peer = Owners(HostPrefix(host), service).FirstOrDefault();
        var foreign = OverlappingOwners(service, host).Prepend(peer)
            .FirstOrDefault(other => other is not null && other.Namespace != service.Namespace);
        if (foreign is not null)
            return new(RouteConflictKind.OtherNamespace, host, foreign);
        return peer is not null && host != DomainName.Any
            && GatewayOptions.Tls.Of(peer.Spec) != GatewayOptions.Tls.Of(service.Spec)
            ? new(RouteConflictKind.OtherTlsMode, host, peer)
            : null;
    }

    /// <summary>The services of the hosts that a wildcard matches, or of the wildcard that matches a host.</summary>
    private IEnumerable<Service> OverlappingOwners(Service service, string host) => host.Contains('.')
        ? Owners(DomainName.IsWildcard(host) ? ParentPrefix(host) : $"{ParentPrefix(host)}*/", service)
        : [];

    private IEnumerable<Service> Owners(string prefix, Service? except = null) => index.StartingWith(prefix)
        .Where(pair => pair.Value != except?.Key).Select(pair => (Service)findObject(Table.Services, pair.Value)!);

    private static bool Differs(ServiceOption option, Service old, Service service) =>
        option.TextIn(old.Spec) != option.TextIn(service.Spec);

    /// <summary>Keys start with the parent domain, so a wildcard and the hosts that it matches are adjacent.</summary>
    private static string ParentPrefix(string host) => $"{Routes}{host.Split('.', 2).ElementAtOrDefault(1)}/";

    private static string HostPrefix(string host) => $"{ParentPrefix(host)}{host.Split('.', 2)[0]}/";

    private static string RoutePrefix(string host, string path) => $"{HostPrefix(host)}{path}#";
}
