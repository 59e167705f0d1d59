using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.Webhooks;

internal static class EventSinkWarning
{
    /// <returns>a warning if the plugin is enabled for events but no webhook sends it any</returns>
    public static string[] Of(PluginRecord plugin, StateSnapshot state) =>
        plugin.Serves(ExtensionPoints.Events) && state.Hooks.Values.All(hook => hook.PluginName != plugin.Name)
            ?
            [
                $"{plugin.Name} gets no events until a webhook selects them: swarmnet webhook create "
                    + $"--url {Hook.PluginScheme}{plugin.Name} --event '*' {plugin.Name}",
            ]
            : [];
}
