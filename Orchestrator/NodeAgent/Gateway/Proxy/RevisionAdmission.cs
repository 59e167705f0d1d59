using Microsoft.Extensions.Primitives;
using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The result of a request's logins, as a task receives it.</summary>
/// <param name="Authorization">the client's header, unless basic authentication has consumed it</param>
internal sealed record Identity(StringValues Authorization, string? User, AuthResult? Approval)
{
    public static Identity Of(Exchange exchange) =>
        new(exchange.Http.Request.Headers.Authorization, exchange.User, exchange.Approval);

    public void ApplyTo(Exchange exchange) =>
        (exchange.Http.Request.Headers.Authorization, exchange.User, exchange.Approval) =
        (Authorization, User, Approval);
}

/// <summary>How the tasks of one revision receive a request.</summary>
internal sealed record Destination(GatewayRoute Route, Identity Identity);

/// <summary>Decides which tasks may receive a request while the revisions of a service differ in their routing. The
/// request must pass the newest spec's access rules, and then those of the task's own revision.</summary>
internal sealed class RevisionAdmission(ImmutableArray<RevisionRoute> revisions)
{
    /// <summary>One for each revision; null if its tasks must not receive the request.</summary>
    private readonly Destination?[] _destinations = new Destination?[revisions.Length];

    /// <returns>null if the task must not receive the request</returns>
    public Destination? DestinationOf(Backend backend)
    {
        for (var index = 1; index < revisions.Length; index++)
            if (revisions[index].Revision == backend.Spec.Revision)
                return _destinations[index];
        return _destinations[0];
    }

    public bool Admits(Backend backend) =>
        DestinationOf(backend) is { } destination && (destination.Route.Spec.Port > 0 || backend.Spec.HttpPort > 0);

    /// <returns>the proxy's own response; null if the request is to be forwarded to a task</returns>
    public async ValueTask<LocalReply?> AdmitAsync(Exchange exchange, ProxyTable table, HeldRequests queue)
    {
        var anonymous = Identity.Of(exchange);
        if (await exchange.Route!.Rules.AuthenticateAsync(exchange, queue) is { } refusal)
            return refusal;
        var (identity, hasTasks) = (Identity.Of(exchange), revisions.Any(revision => revision.HasTasks));
        LocalReply? rejection = null;
        for (var index = 0; index < revisions.Length; index++)
        {
            // Without any ready task, the request may be held for the tasks of any revision.
            if (revisions[index].Route is not { } route || (index > 0 && hasTasks && !revisions[index].HasTasks))
                continue;
            identity.ApplyTo(exchange);
            var rules = route.Scopes is { } scopes ? scopes.Find(exchange.Target) : route.Rules;
            var reply = rules is null
                ? LocalReply.AmbiguousPath
                : await CheckAsync(exchange, table, queue, rules, anonymous);
            rejection ??= reply;
            if (reply is null)
                _destinations[index] = new(route with { Rules = rules! }, Identity.Of(exchange));
        }
        identity.ApplyTo(exchange);
        var usable = _destinations.Where((_, index) => !hasTasks || revisions[index].HasTasks)
            .OfType<Destination>().ToList();
        if (usable.Count == 0 && (rejection is not null || _destinations[0] is null))
            return rejection ?? LocalReply.NoTask;
        exchange.Revisions = this;
        return usable.Count > 0 && usable.TrueForAll(destination => destination.Route.NeedsFinalSlash(exchange))
            ? usable[0].Route.RedirectToFinalSlash(exchange)
            : null;
    }

    private static async ValueTask<LocalReply?> CheckAsync(
        Exchange exchange, ProxyTable table, HeldRequests queue, RouteRules rules, Identity anonymous)
    {
        rules.Reserved?.RemoveFrom(exchange.Http.Request.Headers);
        if (!rules.AdmitsClient(exchange, table))
            return LocalReply.Forbidden;
        if (!rules.RequiresAuth || rules.HasLoginsOf(exchange.Route!.Rules))
            return null;
        // The approval of the newest spec stays unless it is replaced, because it may renew a session.
        (anonymous with { Approval = exchange.Approval }).ApplyTo(exchange);
        return await rules.AuthenticateAsync(exchange, queue);
    }
}
