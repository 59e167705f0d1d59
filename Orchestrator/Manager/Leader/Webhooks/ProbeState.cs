namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Decides when a webhook may send a probe. Probes have their own backoff. Kept in memory only.</summary>
/// <remarks>Events are delivered in order, so an event that fails blocks all later ones. A probe is a later event that
/// is sent ahead, to test whether the receiver rejects only the blocking event. When a probe is due, the blocking event
/// is first retried, even during its own backoff. The probe is sent only if that retry is rejected.</remarks>
/// <param name="Attempts">the number of probes that have failed, or were postponed by an outage</param>
/// <param name="NextAttempt">the earliest time for the next probe</param>
internal readonly record struct ProbeState(int Attempts, DateTimeOffset NextAttempt)
{
    /// <summary>Shorter than an event's retry backoff, because all other events are waiting.</summary>
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    /// <summary>The last attempt was a rejection of the blocking event, so a probe may be sent now. Without this rule,
    /// a probe could succeed merely because an outage has ended, and the backlog would arrive out of order.</summary>
    public bool FollowsRejection { get; init; }

    /// <summary>The receiver sent <c>Retry-After</c>, so the blocking event waits for its own backoff.</summary>
    public bool IsThrottled { get; init; }

    /// <summary><c>Retry-After</c> is not stored, so a stored 429 or 503 is assumed to have had that header.</summary>
    public static ProbeState Resuming(WebhookProgress stored) =>
        new() { IsThrottled = stored.Blocking?.Status is 429 or 503 };

    public ProbeState AfterAttempt(WebhookSend send, WebhookResult result, DateTimeOffset now) => send.Reason switch
    {
        // Next is the first undelivered event, which is the blocking one after a failure.
        DeliveryReason.Next or DeliveryReason.Probe when result.IsAccepted => default, // nothing blocks any more
        DeliveryReason.Next when result.IsOutage => // no event may overtake it, so the probe is postponed
            BackOff(now) with { IsThrottled = result.RetryAfter > TimeSpan.Zero },
        DeliveryReason.Next => this with { FollowsRejection = true, IsThrottled = result.RetryAfter > TimeSpan.Zero },
        DeliveryReason.Probe => BackOff(now),
        // These events are sent outside the order, so they reveal nothing about the blocking event.
        DeliveryReason.Deferred or DeliveryReason.Redelivery => this with { FollowsRejection = false },
    };

    private ProbeState BackOff(DateTimeOffset now) => this with
    {
        Attempts = Attempts + 1, NextAttempt = now + Delays.Delay(Attempts + 1, random: 0), FollowsRejection = false,
    };
}
