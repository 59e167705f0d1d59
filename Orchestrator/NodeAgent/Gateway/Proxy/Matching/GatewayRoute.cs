using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <param name="Scopes">rules by path prefix; if not null, they replace <paramref name="Rules"/></param>
internal sealed record GatewayRoute(HttpRoute Spec, Upstream Upstream, RouteRules Rules, ScopeTable? Scopes)
{
    /// <summary>All routes of the service.</summary>
    public ImmutableArray<HttpRoute> Siblings { get; init; } = [];

    /// <summary>In the order of <see cref="HttpService.Revisions"/>; empty if all tasks share this route.</summary>
    public ImmutableArray<RevisionRoute> Revisions { get; init; } = [];

    public GatewayPolicy Policy => Rules.Policy;

    public bool StripsPrefix => Policy.StripsPrefix && Spec.Path.Length > 0;

    /// <summary>The path and query that a task receives.</summary>
    public string Forwarded(string target) =>
        StripsPrefix ? RequestPath.WithoutSegments(target, Spec.Path.Count('/')) : target;

    /// <summary>Relative links resolve below a stripped prefix only if the page's URL ends with a slash.</summary>
    public bool NeedsFinalSlash(Exchange exchange) =>
        StripsPrefix && RequestPath.PathOf(exchange.Target).SequenceEqual(Spec.Path)
        && HttpMethods.IsGet(exchange.Http.Request.Method)
        && exchange.Http.Request.Headers.Accept.ToString().Contains("text/html");

    public LocalReply RedirectToFinalSlash(Exchange exchange) =>
        LocalReply.Redirect(exchange.Target.Insert(Spec.Path.Length, "/"));
}

/// <param name="Route">the revision's own route for these requests; null if its tasks do not serve them</param>
/// <param name="HasTasks">the revision has a ready task</param>
internal sealed record RevisionRoute(ulong Revision, GatewayRoute? Route, bool HasTasks);
