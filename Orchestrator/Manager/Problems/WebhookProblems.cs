namespace Orchestrator.Manager.Problems;

/// <summary>Event webhooks whose receiver accepts nothing, so that alerts do not arrive. Pure.</summary>
internal static class WebhookProblems
{
    /// <summary>Longer than a receiver's restart or a brief outage.</summary>
    private static readonly TimeSpan FailureLimit = TimeSpan.FromMinutes(10);

    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now) =>
        from webhook in state.All(StoredKinds.EventWebhooks).Values
        let oldest = webhook.Progress.Deferred.Append(webhook.Progress.Blocking).OfType<WebhookDelivery>()
            .MinBy(delivery => delivery.FirstAttempt)
        where oldest is { Attempts: > 0 } && now - oldest.FirstAttempt >= FailureLimit
        select new Problem(ProblemKind.Webhook, webhook.Name, new(Severity.Warn, "webhooks",
            $"webhook {webhook.Name} does not get its events", "a delivery has failed for more than 10 minutes",
            $"see swarmnet webhook deliveries {webhook.Name}, and repair the receiver or create the webhook again"))
        {
            MayBeTransient = false,
        };
}
