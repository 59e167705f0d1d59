using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

internal static class EventWebhookWrites
{
    private const int MaxWebhooks = 100;

    public static Task CreateAsync(ManagerContext manager, EventWebhook webhook, CancellationToken ct)
    {
        EventWebhookValidator.Check(webhook);
        if (webhook.Target == WebhookTarget.Plugin
            && !manager.State.PluginsFor(ExtensionPoints.Events).Any(item => item.Name == webhook.PluginName))
            throw ApiException.Bad($"Url: '{webhook.PluginName}' is not an enabled plugin with the extension point "
                + "\"events\": see swarmnet plugin ls");
        var created = webhook with { Meta = ObjectMeta.New(manager.Time.GetUtcNow()) };
        return manager.CommitAsync(state =>
        {
            if (state.Named(StoredKinds.EventWebhooks, webhook.Name) is not null)
                throw ApiException.Conflict($"event webhook {webhook.Name} already exists");
            if (state.EventWebhooks.Count >= MaxWebhooks)
                throw ApiException.Conflict(
                    $"there are {MaxWebhooks} event webhooks, which is the limit: remove one first");
            return [Change.Create(created)];
        }, ct);
    }

    public static Task RedeliverOneAsync(
        ManagerContext manager, string name, EventCursor cursor, CancellationToken ct) =>
        ChangeAsync(manager, name, cursor, progress => progress.Redeliveries.Contains(cursor)
            ? progress
            : progress with { Redeliveries = progress.Redeliveries.Add(cursor) }, ct);

    /// <summary>Rewinds the webhook's cursor, which redelivers this event and all later ones.</summary>
    public static Task RewindAsync(ManagerContext manager, string name, EventCursor cursor, CancellationToken ct) =>
        ChangeAsync(manager, name, cursor, progress => progress with
        {
            Cursor = cursor.JustBefore,
            Blocking = null,
            Deferred = progress.Deferred.RemoveAll(item => item.Cursor.IsAfter(cursor.JustBefore)),
        }, ct);

    private static async Task ChangeAsync(
        ManagerContext manager, string name, EventCursor cursor, Func<WebhookProgress, WebhookProgress> change,
        CancellationToken ct) => await manager.CommitAsync(state =>
    {
        var webhook = Lookups.EventWebhook(state, name);
        if (state.Events.Find(cursor) is null)
            throw ApiException.Bad($"event {cursor} is no longer retained: see swarmnet events --since 24h");
        return [Change.Update(webhook with { Progress = change(webhook.Progress) })];
    }, ct);
}
