using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

internal static class DeployWebhookWrites
{
    private const int MaxWebhooks = 20;

    public static async Task<(DeployWebhook Webhook, string Secret)> CreateAsync(
        ManagerContext manager, string service, CancellationToken ct)
    {
        var token = AccessToken.Create(manager.Ids);
        var webhook = new DeployWebhook
        {
            Id = HookId.From(token.Id),
            Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            ServiceId = Lookups.Service(manager.State, service).Id,
            Hash = token.Digest(),
        };
        await manager.CommitAsync(state =>
        {
            var target = Lookups.Service(state, webhook.ServiceId.Value);
            return state.DeployWebhooks.Values.Count(other => other.ServiceId == target.Id) < MaxWebhooks
                ? [Change.Create(webhook), Change.Precondition(target)]
                : throw ApiException.Conflict($"service {target.Spec.Name} has {MaxWebhooks} deploy webhooks, which is "
                    + "the limit: remove one first");
        }, ct);
        return (webhook, token.Reveal());
    }

    public static Task RemoveAsync(ManagerContext manager, string id, CancellationToken ct) =>
        manager.CommitAsync(state => [Change.Delete(Lookups.Find(state, StoredKinds.DeployWebhooks, id))], ct);

    /// <returns>null if no webhook has this secret, or its service was removed</returns>
    public static DeployWebhook? Find(StateSnapshot state, AccessToken secret) =>
        state.DeployWebhooks.TryGetValue(secret.Id, out var webhook) && secret.Matches(webhook.Hash)
            && state.Service(webhook.ServiceId) is not null
            ? webhook
            : null;
}
