using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Creates, finds and removes deploy webhooks: secret URLs that update a service's image.</summary>
internal static class DeployWebhookWrites
{
    private const int MaxHooks = 20;

    public static async Task<(ServiceHook Hook, string Secret)> CreateAsync(
        ManagerContext manager, string service, CancellationToken ct)
    {
        ClusterFormat.Require(manager, Formats.Hooks, "deploy webhooks");
        var token = AccessToken.Create(manager.Ids);
        var hook = new ServiceHook
        {
            Id = HookId.From(token.Id),
            Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            ServiceId = Lookups.Service(manager.State, service).Id,
            Hash = token.Digest(),
        };
        await manager.CommitAsync(state =>
        {
            var target = Lookups.Service(state, hook.ServiceId.Value);
            return state.ServiceHooks.Values.Count(other => other.ServiceId == target.Id) < MaxHooks
                ? [Change.Create(hook), Change.Require(target)]
                : throw ApiException.Conflict($"service {target.Spec.Name} has {MaxHooks} deploy webhooks, which is "
                    + "the limit: remove one first");
        }, ct);
        return (hook, token.Reveal());
    }

    public static Task RemoveAsync(ManagerContext manager, string id, CancellationToken ct) =>
        manager.CommitAsync(state => [Change.Delete(Lookups.ServiceHook(state, id))], ct);

    /// <returns>null if no webhook has this secret, or its service was removed</returns>
    public static ServiceHook? Find(StateSnapshot state, AccessToken secret) =>
        state.ServiceHooks.TryGetValue(secret.Id, out var hook) && secret.Matches(hook.Hash)
            && state.Service(hook.ServiceId) is not null
            ? hook
            : null;
}
