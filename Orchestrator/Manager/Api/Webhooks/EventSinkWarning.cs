namespace Orchestrator.Manager.Api.Webhooks;

internal static class EventSinkWarning
{
    public static string[] Of(PluginRecord plugin, StateSnapshot state) =>
        plugin.Serves(ExtensionPoints.Events)
        && state.EventWebhooks.Values.All(webhook => webhook.PluginName != plugin.Name)
            ?
            [
                $"{plugin.Name} gets no events until a webhook selects them: swarmnet webhook create "
                    + $"--url {EventWebhook.PluginScheme}{plugin.Name} --event '*' {plugin.Name}",
            ]
            : [];
}
