using System.Buffers;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>In the ingress proxy, matches a request to a route and applies its redirects and access rules.</summary>
internal static class GatewayRequests
{
    private const string ChallengePath = "/.well-known/acme-challenge/";

    private static readonly SearchValues<char> TokenCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    /// <returns>the proxy's own response; null if the request is to be forwarded to a task</returns>
    public static ValueTask<LocalReply?> AdmitAsync(
        Exchange exchange, ProxyTable table, HealthEndpoint health, HeldRequests queue)
    {
        if (health.IsHealthCheck(exchange, table))
            return health.RespondAsync(table);
        var reply = MatchRoute(exchange, table);
        if (reply is not null)
            return new(reply);
        if (exchange.Route!.Revisions is { IsEmpty: false } revisions)
            return new RevisionAdmission(revisions).AdmitAsync(exchange, table, queue);
        return exchange.Route.Rules.RequiresAuth ? exchange.Route.Rules.AuthenticateAsync(exchange, queue) : default;
    }

    private static LocalReply? MatchRoute(Exchange exchange, ProxyTable table)
    {
        var headers = exchange.Http.Request.Headers;
        var host = HostTable<PathTable>.NameOf(headers.Host.ToString());
        var target = exchange.Target;
        var token = ChallengeToken(target);

        // The response depends only on the account key, so every node can serve any ACME challenge.
        var thumbprint = table.Settings.AcmeThumbprint;
        if (!token.IsEmpty && thumbprint.Length > 0 && table.Hosts.Exact(host) is { UsesAcme: true })
            return new LocalReply(StatusCodes.Status200OK, $"{token}.{thumbprint}");
        var (route, hasDotSegment) = table.Match(host, target);
        // The catch-all route (*) gets no challenges: its owner could get a certificate for any name of the nodes.
        if (route is null || (!token.IsEmpty && route.Spec.Host == DomainName.Any))
            return hasDotSegment ? LocalReply.DotSegment : LocalReply.NoRoute;
        (exchange.Route, exchange.Upstream) = (route, route.Upstream);
        if (table.TrustedProxies.Contains(exchange.Connection.Peer.Address))
            ReadForwardedHeaders(exchange, headers, table.TrustedProxies);
        if (route.Scopes is { } scopes) // rules that differ by path prefix
        {
            if (scopes.Find(target) is not { } rules)
                return LocalReply.AmbiguousPath;
            exchange.Route = route = route with { Rules = rules };
            rules.Reserved?.RemoveFrom(headers); // headers that no client may set
        }

        return ApplyRules(exchange, table, route, host, isChallenge: !token.IsEmpty);
    }

    private static LocalReply? ApplyRules(
        Exchange exchange, ProxyTable table, GatewayRoute route, ReadOnlySpan<char> host, bool isChallenge)
    {
        // ACME challenges are not redirected, so a task can obtain its own certificate. A route with authentication
        // redirects them anyway, because a browser must never be asked for a password without TLS.
        var wantsHttps = route.Policy.RedirectsToHttps && route.Spec.Tls != CertificateSource.None
            && (!isChallenge || route.Rules.RequiresAuth || !route.Revisions.IsEmpty);
        if (route.Spec.RedirectTo.Length > 0)
            return Redirect(exchange, table, route.Spec.RedirectTo, wantsHttps || exchange.IsHttps);
        if (wantsHttps && !exchange.IsHttps)
            return Redirect(exchange, table, host, toHttps: true);
        if (!route.Rules.AdmitsClient(exchange, table))
            return LocalReply.Forbidden;
        if (route.Policy.MaintenancePage.Length > 0)
            return LocalReply.Maintenance;
        if (route.Revisions.IsEmpty && route.NeedsFinalSlash(exchange))
            return route.RedirectToFinalSlash(exchange);
        exchange.ForwardedTarget = route.Forwarded(exchange.Target);
        return route.Upstream.LimitRate(exchange.Client.Key, exchange.BeganAt);
    }

    /// <summary>The redirect names the gateway's port only if the client connected to that port. Any other client came
    /// through NAT or a proxy, which listens on the standard ports.</summary>
    private static LocalReply Redirect(Exchange exchange, ProxyTable table, ReadOnlySpan<char> host, bool toHttps)
    {
        var port = "";
        if (table.Settings.Placement is { } placement)
        {
            var standardPort = GatewayPlacement.Default.PortOf(exchange.IsHttps); // 80 or 443
            var dialledPort = (uint?)exchange.Http.Request.Host.Port ?? standardPort;
            if (dialledPort == placement.PortOf(exchange.IsHttps))
                port = placement.UrlPort(toHttps);
        }
        return LocalReply.Redirect($"{(toHttps ? "https" : "http")}://{host}{port}{exchange.Target}");
    }

    /// <returns>empty unless the target is that of an HTTP-01 challenge</returns>
    private static ReadOnlySpan<char> ChallengeToken(string target) =>
        target.StartsWith(ChallengePath, StringComparison.Ordinal)
        && target.AsSpan(ChallengePath.Length) is { Length: <= 256 } token && !token.ContainsAnyExcept(TokenCharacters)
            ? token
            : [];

    /// <summary>The client is the last address that a trusted proxy added; earlier ones may be forged.</summary>
    private static void ReadForwardedHeaders(Exchange exchange, IHeaderDictionary headers, AddressRanges trusted)
    {
        exchange.IsFromTrustedProxy = true;
        var hops = headers[ForwardingHeaders.For].ToString().AsSpan();
        while (!hops.IsEmpty && trusted.Contains(exchange.Client.Address))
        {
            var comma = hops.LastIndexOf(',');
            if (RemoteClient.Parse(hops[(comma + 1)..].Trim()) is not { } hop)
                break;
            exchange.Client = hop;
            hops = hops[..Math.Max(comma, 0)];
        }
        if (headers[ForwardingHeaders.Proto].ToString() is { Length: > 0 } scheme)
            exchange.IsHttps = scheme.StartsWith("https", StringComparison.OrdinalIgnoreCase)
                || scheme.StartsWith("wss", StringComparison.OrdinalIgnoreCase);
    }
}
