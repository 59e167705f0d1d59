using System.Net;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>Immutable proxy lookups. Connections, counters and limits live in upstreams, which tables share.</summary>
internal sealed class ProxyTable
{
    /// <summary>The next table reuses these, with their caches of verified passwords.</summary>
    private readonly Dictionary<(ServiceId Service, string File), BasicAuthHandler> _basicAuth = [];

    private ProxyTable(ProxyConfig config, Dictionary<ServiceId, Upstream> upstreams, ProxyTable? previous)
    {
        Upstreams = upstreams;
        Hosts = new HostTable<PathTable>(config.Services
            .SelectMany(service => RoutesOf(service, previous))
            .GroupBy(route => route.Spec.Host, StringComparer.Ordinal)
            .Select(host => (host.Key, new PathTable(host))));
        Certificates = new CertificateTable(config.Certificates, previous?.Certificates);
        TrustedProxies = new AddressRanges(config.Settings.TrustedProxies);
        ProxyProtocolPeers = new AddressRanges(config.Settings.ProxyProtocolPeers);
        Clients = new TaskClients(config.Networks);
        SourceAddress = SourceOf(config);
        Settings = config.Settings;
        HasRoutes = config.Services.Any(service => !service.Http.Routes.IsEmpty);
        foreach (var service in config.Services)
            foreach (var address in service.VirtualAddresses)
                ByVirtualAddress[IPAddress.Parse(address)] = upstreams[service.Id];
        var upstreamsByAlias =
            from service in config.Services from alias in service.Aliases group upstreams[service.Id] by alias;
        foreach (var group in upstreamsByAlias)
            ByAlias[new IPEndPoint(IPAddress.Parse(group.Key.Address), group.Key.Port)] = new(group.Key, [.. group]);
        foreach (var caller in config.Callers)
            foreach (var address in caller.Addresses)
                CallersByAddress[IPAddress.Parse(address)] = caller;
    }

    public static ProxyTable Empty => new(new ProxyConfig(), [], null);

    public Dictionary<ServiceId, Upstream> Upstreams { get; }

    public HostTable<PathTable> Hosts { get; }

    public CertificateTable Certificates { get; }

    public AddressRanges TrustedProxies { get; }

    public AddressRanges ProxyProtocolPeers { get; }

    /// <summary>Applies IP allow-lists to gateway requests that come from tasks.</summary>
    public TaskClients Clients { get; }

    public IPAddress? SourceAddress { get; }

    public ProxySettings Settings { get; }

    public bool HasRoutes { get; }

    public Dictionary<IPAddress, Upstream> ByVirtualAddress { get; } = [];

    /// <summary>The upstreams behind each address and port of a service name (a Kubernetes Service).</summary>
    public Dictionary<IPEndPoint, MeshAliasTarget> ByAlias { get; } = [];

    /// <summary>This node's tasks, to identify the source of a service mesh request.</summary>
    public Dictionary<IPAddress, ProxyCaller> CallersByAddress { get; } = [];

    /// <summary>Also updates the upstreams that both tables share.</summary>
    public ProxyTable Next(ProxyConfig config, TimeProvider time)
    {
        var source = SourceOf(config);
        var upstreams = new Dictionary<ServiceId, Upstream>(config.Services.Length);
        foreach (var service in config.Services)
        {
            upstreams[service.Id] = Upstreams.GetValueOrDefault(service.Id) ?? new Upstream(service, time);
            upstreams[service.Id].Update(service, source);
        }
        return new ProxyTable(config, upstreams, this);
    }

    /// <summary>Finds the route. Only hosts with prefix routes normalize the path, and reject "." and "..".</summary>
    public (GatewayRoute? Route, bool HasDotSegment) Match(ReadOnlySpan<char> host, string target)
    {
        var exact = Hosts.Exact(host);
        var match = Match(exact, target);
        if (match.Route is not null || match.HasDotSegment)
            return match;
        // A host with routes of its own never falls through to *, which may belong to another namespace.
        return Match(Hosts.Wildcard(host) ?? (exact is null ? Hosts.Exact(DomainName.Any) : null), target);
    }

    private static IPAddress? SourceOf(ProxyConfig config) =>
        config.SourceAddress.Length > 0 ? IPAddress.Parse(config.SourceAddress) : null;

    private static (GatewayRoute? Route, bool HasDotSegment) Match(PathTable? paths, string target)
    {
        if (paths is not { HasPrefixes: true })
            return (paths?.Root, false);
        var path = RequestPath.Normalize(target); // empty if the path has a dot segment
        return path.IsEmpty ? (null, true) : (paths.Find(path), false);
    }

    private IEnumerable<GatewayRoute> RoutesOf(ProxyService service, ProxyTable? previous)
    {
        var http = service.Http;
        if (http.Revisions.IsEmpty)
            return http.Routes.Select(BuilderOf(service, http.Gateway, http.Scopes, previous));
        var builders = http.Revisions.Select(own => BuilderOf(service, own.Gateway, own.Scopes, previous)).ToList();
        var listed = http.Revisions.Select(own => own.Revision).ToHashSet();
        var withTasks = service.Tasks.Select(task => listed.Contains(task.Revision) ? task.Revision : 0).ToHashSet();
        return http.Routes.Select(route => builders[0](route) with
        {
            Revisions =
            [
                .. http.Revisions.Zip(builders, (own, build) => new RevisionRoute(
                    own.Revision, RouteCoverage.Find(own.Routes, route) is { } match ? build(match) : null,
                    withTasks.Contains(own.Revision))),
            ],
        });
    }

    /// <returns>a function that gives a route of the service these rules</returns>
    private Func<HttpRoute, GatewayRoute> BuilderOf(
        ProxyService service, GatewayPolicy gateway, ImmutableArray<RouteScope> scopes, ProxyTable? previous)
    {
        var http = service.Http;
        var reserved = scopes.IsEmpty ? null : new ReservedHeaders(scopes);
        var rules = RulesOf(gateway);
        // Scopes override the rules for a host and path, like nginx locations. An empty host means all other hosts.
        var overrides = scopes.GroupBy(scope => scope.Host, scope => (scope.Path, RulesOf(scope.Policy)))
            .ToDictionary(host => host.Key, host => new ScopeTable(host));
        return route => new GatewayRoute(
            route, Upstreams[service.Id], rules,
            overrides.GetValueOrDefault(route.Host) ?? overrides.GetValueOrDefault(""))
        {
            Siblings = http.Routes,
        };

        RouteRules RulesOf(GatewayPolicy policy) => new(policy, http.Pages) // Pages: custom error pages
        {
            BasicAuth = policy.BasicAuth is { } file ? BasicAuthOf(file) : null,
            ForwardAuth = policy.ForwardAuth is { } auth ? new ForwardAuthHandler(auth, Upstreams) : null,
            Reserved = reserved,
        };

        BasicAuthHandler BasicAuthOf(string file)
        {
            var key = (service.Id, file);
            return _basicAuth[key] = _basicAuth.GetValueOrDefault(key)
                ?? previous?._basicAuth.GetValueOrDefault(key) ?? new BasicAuthHandler(file);
        }
    }
}
