using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Leader.Webhooks;

internal static class EventSink
{
    public const string Route = "/v1/sink/event";

    public static async Task<WebhookResult> SendAsync(
        WebhookContext context, string name, WebhookMessage message, CancellationToken ct)
    {
        if (context.Store.Current.PluginsFor(ExtensionPoints.Events).FirstOrDefault(enabled => enabled.Name == name)
            is not { } plugin)
            return WebhookResult.Outage($"plugin {name} is not enabled for events");
        try
        {
            var response = await context.Plugins.CallAsync(plugin, new PluginCall(Route, message.Body), ct);
            return response.IsSuccess
                ? new WebhookResult(response.Status, "")
                : new WebhookResult(response.Status, WebhookResult.Truncate($"plugin {name}: {response.Error}"))
                {
                    IsOutage = response.Status is not (400 or 413 or 422),
                };
        }
        catch (PluginUnavailableException e)
        {
            return WebhookResult.Outage(e.Message);
        }
    }
}
