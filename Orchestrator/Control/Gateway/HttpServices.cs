using Orchestrator.Control.Certificates;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Gateway;

/// <summary>Derives the proxy's view of a service from its options. Pure.</summary>
/// <remarks>A route scope is a host and path with its own options.</remarks>
public static class HttpServices
{
    /// <returns>null if no proxy sends requests to the service</returns>
    public static HttpService? Of(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        var isAuthServer = AuthServers.IsServer(state, service.Id);
        if (!GatewayRules.UsesProxy(spec) && !isAuthServer)
            return null;
        var (rate, routing) = (HttpOptions.RateLimit.Of(spec), RoutingOf(state, service, []));
        return new HttpService
        {
            Routes = RoutesOf(state, service),
            MeshPorts = [.. TargetPorts.MeshPortsOf(spec).Distinct()],
            Policy = new HttpPolicy
            {
                Timeout = HttpOptions.Timeout.Of(spec),
                Retries = HttpOptions.Retries.Of(spec),
                RateLimit = rate.Requests,
                RatePeriod = rate.Period,
                MaxRequests = HttpOptions.MaxRequests.Of(spec),
                EjectAfter = HttpOptions.EjectAfter.Of(spec),
                EjectFor = HttpOptions.EjectFor.Of(spec),
            },
            Gateway = routing.Gateway,
            Scopes = routing.Scopes,
            Pages =
                [.. DomainPages.Of(state, spec).Select(c => new GatewayPage { Config = c.Name, Html = c.Data })],
            IsAuthServer = isAuthServer,
            Split = CanarySplit.Of(state, service),
            LogsRequests = HttpOptions.AccessLog.Of(spec),
            Hold = ActivationOptions.HoldPolicyOf(spec, PlannedOutages.Interrupts(state, service)), // request queueing
        };
    }

    /// <inheritdoc cref="HttpService.Revisions"/>
    public static ImmutableArray<RevisionRoutes> RevisionsOf(StateSnapshot state, BackendRouting routing)
    {
        if (routing.Revisions.IsEmpty)
            return [];
        var newest = RoutingOf(state, routing.Union with { Spec = routing.Newest }, routing.NewestRoutes);
        var others = (
            from revision in routing.Revisions
            let service = routing.Union with { Spec = revision.Spec }
            let own = RoutingOf(state, service, [.. GatewayOptions.RoutesOf(revision.Spec)])
            where !Canonical.Same(own, newest)
            select own with { Revision = revision.Number }).ToList();
        return others.Count == 0 ? [] : [newest, .. others];
    }

    public static ImmutableArray<HttpRoute> RoutesOf(StateSnapshot state, Service service) =>
    [
        .. GatewayOptions.RoutesOf(service.Spec)
            .Select(route => route with { Tls = CertificateSources.Of(state, service.Spec, route.Host) }),
    ];

    /// <returns>the text of the secret's current version, or null if there is none or it is not text</returns>
    public static string? SecretText(StateSnapshot state, string ns, string name)
    {
        try
        {
            return state.In(ns).SecretNamed(name) is { } secret ? TextFile.Decode(secret.Data.Span) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static RevisionRoutes RoutingOf(StateSnapshot state, Service service, ImmutableArray<HttpRoute> routes) =>
        RouteOptions.NeedsScopes(service.Spec)
            // The policy applies where no scope does, as with an invalid label. It must then deny all requests.
            ? new() { Routes = routes, Gateway = GatewayPolicy.Closed, Scopes = ScopesOf(state, service) }
            : new() { Routes = routes, Gateway = PolicyOf(state, service, service.Spec) };

    /// <returns>empty if a label is invalid, which is possible in older records</returns>
    private static ImmutableArray<RouteScope> ScopesOf(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (RouteOptions.All.Any(option => option.Validate(option.TextIn(spec)) is not null)
            || RouteOverrides.Problem(spec) is not null)
            return [];
        return
        [
            .. from scope in RouteOverrides.ScopesOf(spec)
               let scoped = spec with { Labels = RouteOverrides.LabelsAt(spec, scope.Host, scope.Path) }
               let policy = PolicyOf(state, service, scoped)
               select new RouteScope { Host = scope.Host, Path = scope.Path, Policy = policy },
        ];
    }

    /// <param name="spec">the service's spec, or a copy with the labels of one route scope</param>
    private static GatewayPolicy PolicyOf(StateSnapshot state, Service service, ServiceSpec spec) => new()
    {
        RedirectsToHttps = GatewayOptions.HttpsRedirect.Of(spec),
        StripsPrefix = GatewayOptions.StripPrefix.Of(spec),
        ResponseHeaders = GatewayOptions.Headers.Of(spec),
        // An invalid restriction, which is possible in older records, denies all requests.
        BasicAuth = GatewayOptions.BasicAuth.IsSet(spec)
            ? SecretText(state, service.Namespace, GatewayOptions.BasicAuth.Of(spec)) ?? ""
            : null,
        AllowedClients = GatewayOptions.AllowedClients.Of(spec).IsEmpty && GatewayOptions.AllowedClients.IsSet(spec)
            ? GatewayPolicy.Closed.AllowedClients
            : GatewayOptions.AllowedClients.Of(spec),
        StickyCookie = GatewayOptions.StickyCookie.Of(spec),
        ForwardAuth = RouteOptions.ForwardAuth.Of(spec) is not { } address ? null : new ForwardAuth
        {
            Server = AuthServers.Resolve(state, service, address).Server,
            Url = address.Url,
            Headers = RouteOptions.AuthHeaders.Of(spec),
            SignIn = RouteOptions.SignIn.Of(spec),
        },
        RequestHeaders = RouteOptions.RequestHeaders.Of(spec),
        Compresses = RouteOptions.Compress.Of(spec),
        UsesBackendTls = RouteOptions.BackendTls.Of(spec),
        ErrorPages = RouteOptions.ErrorPages.Of(spec),
        MaintenancePage = RouteOptions.MaintenancePage.Of(spec),
    };
}
