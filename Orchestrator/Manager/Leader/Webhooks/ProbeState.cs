namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Decides when a webhook sends a probe, which is a later event that tests whether the receiver rejects only
/// the blocking one. Probes have their own backoff. Kept in memory only.</summary>
/// <param name="Attempts">the number of failed probes</param>
/// <param name="NextAttempt">the earliest time for the next probe</param>
internal readonly record struct ProbeState(int Attempts, DateTimeOffset NextAttempt)
{
    /// <summary>Shorter than an event's retry backoff, because all other events are waiting.</summary>
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    /// <summary>The last attempt was a rejection of the blocking event.</summary>
    public bool FollowsRejection { get; init; }

    /// <summary>The receiver sent <c>Retry-After</c>, so the blocking event is not retried early.</summary>
    public bool IsThrottled { get; init; }

    /// <summary><c>Retry-After</c> is not stored, so a stored 429 or 503 is assumed to have had that header.</summary>
    public static ProbeState Resuming(WebhookProgress stored) =>
        new() { IsThrottled = stored.Blocking?.Status is 429 or 503 };

    public ProbeState AfterAttempt(WebhookSend send, WebhookResult result, DateTimeOffset now) => send.Reason switch
    {
        DeliveryReason.Next or DeliveryReason.Probe when result.IsAccepted => default,
        // An outage counts as a failed probe, so early retries of the blocking event follow the probe backoff.
        DeliveryReason.Next when result.IsOutage =>
            Failed(now) with { IsThrottled = result.RetryAfter > TimeSpan.Zero },
        DeliveryReason.Next => this with { FollowsRejection = true, IsThrottled = result.RetryAfter > TimeSpan.Zero },
        DeliveryReason.Probe => Failed(now),
        DeliveryReason.Deferred or DeliveryReason.Redelivery => this with { FollowsRejection = false },
    };

    private ProbeState Failed(DateTimeOffset now) => this with
    {
        Attempts = Attempts + 1, NextAttempt = now + Delays.Delay(Attempts + 1, random: 0), FollowsRejection = false,
    };
}
