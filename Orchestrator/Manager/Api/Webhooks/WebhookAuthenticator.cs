using Orchestrator.Core.Access;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Authenticates a deploy webhook by the secret in its path. A denial looks like an unknown path.</summary>
internal sealed class WebhookAuthenticator(ApiContext context) : IAuthenticator
{
    public const string Prefix = "/hooks/";

    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(5);

    public async ValueTask<Caller> AuthenticateAsync(HttpContext http)
    {
        var path = http.Request.Path.Value ?? "";
        // Checked first, so that a malformed request neither loads the managers nor reveals their state.
        if (!HttpMethods.IsPost(http.Request.Method) || !path.StartsWith(Prefix, StringComparison.Ordinal)
            || AccessToken.TryParse(path[Prefix.Length..]) is not { } secret)
            throw DeployWebhookHandler.NotFound();
        var manager = context.RequireManager(http);
        if (!await manager.Proposer.TryReadBarrierAsync(BarrierTimeout, manager.Time, http.RequestAborted))
            throw ApiException.Unavailable("the cluster currently has no leader: try again");
        var state = manager.Store.Current;
        var webhook = DeployWebhookWrites.Find(state, secret) ?? throw DeployWebhookHandler.NotFound();
        http.Features.Set(webhook);
        return new Caller($"deploy webhook {webhook.Id}", AccessRole.DeployWebhook)
        {
            Namespace = Namespaces.FromStored(state.Service(webhook.ServiceId)!.Namespace),
        };
    }

    public Task DenyAsync(HttpContext http, Caller caller) => throw DeployWebhookHandler.NotFound();
}
