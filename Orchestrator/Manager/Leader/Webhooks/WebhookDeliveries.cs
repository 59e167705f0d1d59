using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Builds deliveries, which are the stored records of the attempts to send one event. Pure.</summary>
internal static class WebhookDeliveries
{
    private const int MaxHistoryPerOutcome = 20;

    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromHours(1);
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10));

    /// <param name="previous">the event's delivery before this attempt; null if there is none</param>
    /// <param name="retryPeriod">how long the event is retried. A gap event is retried without a limit</param>
    public static WebhookDelivery AfterAttempt(
        WebhookDelivery? previous, WebhookSend send, WebhookResult result, DateTimeOffset now, TimeSpan retryPeriod,
        double random)
    {
        var attempts = (previous?.Attempts ?? 0) + 1;
        var first = previous is { Attempts: > 0 } ? previous.FirstAttempt : now;
        var isLast = send.Reason == DeliveryReason.Redelivery || (!IsGap(send.Event) && now - first >= retryPeriod);
        var onFailure = isLast ? WebhookOutcome.GivenUp : WebhookOutcome.Waiting;
        var outcome = result.IsAccepted ? WebhookOutcome.Delivered : onFailure;
        var delay = TimeSpans.Max(Delays.Delay(attempts, random), TimeSpans.Min(result.RetryAfter, MaxRetryAfter));
        return New(send.Event) with
        {
            Outcome = outcome,
            Attempts = attempts,
            FirstAttempt = first,
            LastAttempt = now,
            NextAttempt = outcome == WebhookOutcome.Waiting ? now + delay : null,
            Status = result.Status,
            Error = result.Error,
        };
    }

    public static WebhookProgress AddToHistory(this WebhookProgress progress, WebhookDelivery delivery)
    {
        var past = progress.History.Add(delivery);
        if (past.Count(item => item.Outcome == delivery.Outcome) > MaxHistoryPerOutcome)
            past = past.Remove(past.First(item => item.Outcome == delivery.Outcome));
        return progress with { History = past };
    }

    /// <summary>A gap event is compared by name, because its cursor advances as the log drops more events.</summary>
    public static bool IsDeliveryOf(WebhookDelivery? delivery, ClusterEvent item) => delivery is not null
        && (IsGap(item) ? delivery.Event == NameOf(item) : delivery.Cursor == item.Cursor);

    public static WebhookDelivery NewDue(ClusterEvent item, DateTimeOffset now) =>
        New(item) with { FirstAttempt = now, LastAttempt = now, NextAttempt = now };

    public static string NameOf(ClusterEvent item) => $"{item.Type}.{item.Action}";

    private static WebhookDelivery New(ClusterEvent item) => new()
    {
        Cursor = item.Cursor, Event = NameOf(item), Subject = item.Subject,
        Name = item.Attributes.GetValueOrDefault("name", ""),
    };

    /// <summary>A gap event tells the receiver that some events are no longer retained.</summary>
    private static bool IsGap(ClusterEvent item) => item.Type == EventMapper.Daemon;
}
