using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.Webhooks;

internal static class EventSinkWarning
{
    public static string[] Of(PluginRecord plugin, StateSnapshot state) =>
        plugin.Serves(ExtensionPoints.Events) && state.Hooks.Values.All(hook => hook.PluginName != plugin.Name)
            ?
            [
                $"{plugin.Name} gets no events until a webhook selects them: swarmnet webhook create "
                    + $"--url {Hook.PluginScheme}{plugin.Name} --event '*' {plugin.Name}",
            ]
            : [];
}
