using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Creates and removes hooks for events, and has events sent again.</summary>
internal static class EventWebhookWrites
{
    private const int MostHooks = 100;

    public static Task CreateAsync(ManagerContext manager, Hook hook, CancellationToken ct)
    {
        EventWebhookValidator.Check(hook);
        if (hook.Target != HookTarget.Http)
            ClusterLevel.Require(manager, Formats.Plugins, "webhooks for NATS, Slack and plugins");
        if (hook.Heartbeat is not null
            || hook.Events.Any(pattern => pattern.StartsWith(ProblemEvents.Type, StringComparison.Ordinal)))
            ClusterLevel.Require(manager, Formats.Version05, "heartbeats and events of problems");
        if (hook.Target == HookTarget.Plugin
            && !manager.State.PluginsFor(ExtensionPoints.Events).Any(one => one.Name == hook.PluginName))
            throw ApiException.Bad($"Url: '{hook.PluginName}' is not an enabled plugin with the extension point "
                + "\"events\": see swarmnet plugin ls");
        var created = hook with { Meta = ObjectMeta.New(manager.Time.GetUtcNow()) };
        return manager.UntilAcceptedAsync(state =>
            state.Named(StoredKinds.Hooks, hook.Name) is not null
                ? throw ApiException.Conflict($"event webhook {hook.Name} already exists")
                : state.Hooks.Count >= MostHooks
                ? throw ApiException.Conflict(
                    $"there are {MostHooks} event webhooks, which is the limit: remove one first")
                : [Change.Create(created)], ct);
    }

    public static Task RemoveAsync(ManagerContext manager, string name, CancellationToken ct) =>
        manager.UntilAcceptedAsync(state => [Change.Delete(Lookups.Hook(state, name))], ct);

    /// <summary>Has one event sent once more, whatever became of it.</summary>
    public static Task SendAgainAsync(
        ManagerContext manager, string name, EventPlace place, CancellationToken ct) =>
        ChangeAsync(manager, name, place, progress => progress.Again.Contains(place)
            ? progress
            : progress with { Again = progress.Again.Add(place) }, ct);

    /// <summary>Goes back: that event and all behind it are sent once more.</summary>
    public static Task GoBackAsync(ManagerContext manager, string name, EventPlace place, CancellationToken ct) =>
        ChangeAsync(manager, name, place, progress => progress with
        {
            Done = place.JustBefore,
            Stuck = null,
            Aside = progress.Aside.RemoveAll(one => one.Place.IsBehind(place.JustBefore)),
        }, ct);

    private static async Task ChangeAsync(
        ManagerContext manager, string name, EventPlace place, Func<HookProgress, HookProgress> change,
        CancellationToken ct) => await manager.UntilAcceptedAsync(state =>
    {
        var hook = Lookups.Hook(state, name);
        if (state.Events.Find(place) is null)
            throw ApiException.Bad($"event {place} is no longer retained: see swarmnet events --since 24h");
        return [Change.Update(hook with { Progress = change(hook.Progress) })];
    }, ct);
}
