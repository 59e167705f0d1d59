using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Delivers a webhook's events to a plugin on the leader.</summary>
internal static class EventSink
{
    public const string Route = "/v1/sink/event";

    public static async Task<HookResult> SendAsync(
        HookContext context, string name, HookMessage message, CancellationToken ct)
    {
        if (context.Store.Current.PluginsFor(ExtensionPoints.Events).FirstOrDefault(enabled => enabled.Name == name)
            is not { } plugin)
            return HookResult.Outage($"plugin {name} is not enabled for events");
        try
        {
            var response = await context.Plugins.CallAsync(plugin, new PluginCall(Route, message.Body), ct);
            return response.IsSuccess
                ? new HookResult(response.Status, "")
                : new HookResult(response.Status, HookResult.Truncate($"plugin {name}: {response.Error}"))
                {
                    IsOutage = response.Status is not (400 or 413 or 422),
                };
        }
        catch (PluginUnavailableException e)
        {
            return HookResult.Outage(e.Message);
        }
    }
}
