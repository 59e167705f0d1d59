using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

internal sealed class WebhookChannel(WebhookContext context) : IAsyncDisposable
{
    private NatsPublisher? _nats;

    public static Func<ClusterEvent, bool> FilterOf(EventWebhook webhook)
    {
        var filter = new EventFilter(FilterSet.OfPairs(webhook.Filters), tasks: true);
        return evt => webhook.Events.Any(pattern => EventPattern.Matches(pattern, evt))
            && (webhook.Filters.IsEmpty || filter.Matches(EventMapper.Write(evt)));
    }

    /// <param name="id">replaces the event's cursor as the ID by which receivers deduplicate</param>
    public Task<WebhookResult> SendAsync(
        EventWebhook webhook, ClusterEvent evt, ClusterId cluster, CancellationToken ct, string? id = null) =>
        webhook.Target switch
        {
            WebhookTarget.Http => context.Sender.SendAsync(webhook, WebhookMessage.Of(evt, cluster, id), ct),
            WebhookTarget.Slack => context.Sender.SendAsync(webhook, SlackMessage.Of(evt), ct),
            // A webhook's URL and settings never change.
            WebhookTarget.Nats =>
                (_nats ??= new(webhook, context.Sender, context.Time)).PublishAsync(evt, cluster, ct, id),
            WebhookTarget.Plugin =>
                EventSink.SendAsync(context, webhook.PluginName, WebhookMessage.Of(evt, cluster, id), ct),
        };

    public ValueTask DisposeAsync() => _nats?.DisposeAsync() ?? ValueTask.CompletedTask;
}
