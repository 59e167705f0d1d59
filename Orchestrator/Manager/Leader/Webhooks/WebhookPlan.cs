using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Leader.Webhooks;

internal enum DeliveryReason
{
    /// <summary>The next event in order, or its retry.</summary>
    Next,

    /// <summary>A later event, to test whether the receiver rejects only the next one.</summary>
    Probe,

    /// <summary>The retry of a deferred event, which was set aside so that it no longer blocks the others.</summary>
    Deferred,

    /// <summary>A manual redelivery: a user has requested that a past event is sent again.</summary>
    Redelivery,
}

/// <summary>Decides what a webhook sends next, and updates its delivery progress from the response. Pure.</summary>
/// <remarks>Events are sent in order. If one fails:
/// 1. It becomes the blocking event. It is retried with a backoff, and later events wait.
/// 2. To tell a poison message from an outage, a probe is sent: a later event of another object, such as a service.
/// 3. If the probe fails, the event keeps blocking. If it is accepted, the blocking event is deferred: it is retried
///    separately, and delays only the events of its own object.</remarks>
internal sealed class WebhookPlan(EventLog eventLog, Func<ClusterEvent, bool> matchesFilter)
{
    /// <summary>From this many deferred objects on, <see cref="ShortRetryPeriod"/> applies, to free up space.</summary>
    private const int ManyDeferred = EventDeferral.MaxObjects / 2;

    private static readonly TimeSpan RetryPeriod = TimeSpan.FromHours(24);
    private static readonly TimeSpan ShortRetryPeriod = TimeSpan.FromMinutes(15);

    /// <summary>The stored cursor may lag by this many events, far fewer than the event log retains.</summary>
    private const int MaxUnsavedEvents = EventLog.Limit / 10;

    private static readonly TimeSpan MaxUnsavedAge = TimeSpan.FromHours(1);

    private readonly EventDeferral _deferral = new(eventLog, matchesFilter);

    /// <summary>Picks, in this order: a redelivery, the next event or a probe, and a deferred event.</summary>
    public WebhookStep Next(WebhookProgress progress, ProbeState probing, DateTimeOffset now)
    {
        foreach (var cursor in progress.Redeliveries)
            if (eventLog.Find(cursor) is { } redelivered)
                return Send(progress, DeliveryReason.Redelivery, redelivered);
            else
                progress = progress with { Redeliveries = progress.Redeliveries.Remove(cursor) };
        var isInBackoff = progress.Blocking?.NextAttempt > now;
        return isInBackoff ? NextDuringBackoff(progress, probing, now) : NextInOrder(progress, now);
    }

    private WebhookStep NextInOrder(WebhookProgress progress, DateTimeOffset now)
    {
        if (eventLog.LastDropped.IsAfter(progress.Cursor))
            return Send(progress, DeliveryReason.Next, GapEvent());
        foreach (var item in eventLog.After(progress.Cursor))
            if (EventDeferral.IsDeferred(progress.Deferred, item) || !matchesFilter(item))
                progress = progress with { Cursor = item.Cursor };
            else
                return Send(progress, DeliveryReason.Next, item);
        return NextDeferred(progress with { Blocking = null }, probesAt: null, now);
    }

    private WebhookStep NextDuringBackoff(WebhookProgress progress, ProbeState probing, DateTimeOffset now)
    {
        if (probing.NextAttempt > now)
            return NextDeferred(progress, probesAt: probing.NextAttempt, now);
        var probe = _deferral.ChooseProbe(progress, probing.Attempts);
        // A probe may only directly follow a rejection of the blocking event. Otherwise an outage may have ended
        // unnoticed: the probe would succeed, and the backlog would arrive out of order.
        if (probe is not null && probing.FollowsRejection)
            return Send(progress, DeliveryReason.Probe, probe);
        // So the blocking event is retried early, unless the receiver has asked for a pause with Retry-After.
        if (probe is not null && !probing.IsThrottled)
            return Send(progress, DeliveryReason.Next, eventLog.Find(progress.Blocking!.Cursor)!);
        return NextDeferred(progress, probesAt: null, now);
    }

    /// <summary>Deferred events come last, because each may take a full response timeout.</summary>
    private WebhookStep NextDeferred(WebhookProgress progress, DateTimeOffset? probesAt, DateTimeOffset now)
    {
        while (progress.Deferred.FirstOrDefault(item => item.NextAttempt <= now) is { } due)
            if (eventLog.Find(due.Cursor) is { } deferredEvent)
                return Send(progress, DeliveryReason.Deferred, deferredEvent);
            else
                progress = _deferral.Advance(progress, due, now).AddToHistory(due with
                {
                    Outcome = WebhookOutcome.GivenUp, NextAttempt = null,
                    Error = $"the event is no longer retained; {due.Error}",
                });
        var retryTimes = progress.Deferred.Select(item => item.NextAttempt).Append(progress.Blocking?.NextAttempt);
        return new WebhookStep(progress, Send: null, RequeueAt: retryTimes.Append(probesAt).Min());
    }

    /// <param name="random">a random number in [0, 1)</param>
    public WebhookProgress AfterAttempt(
        WebhookProgress progress, WebhookSend send, WebhookResult result, DateTimeOffset now, double random)
    {
        var (cursor, isDeferred) = (send.Event.Cursor, send.Reason == DeliveryReason.Deferred);
        var blocking = WebhookDeliveries.IsDeliveryOf(progress.Blocking, send.Event) ? progress.Blocking : null;
        var previous = isDeferred ? progress.Deferred.First(delivery => delivery.Cursor == cursor) : blocking;
        var retryPeriod = isDeferred && progress.Deferred.Length >= ManyDeferred ? ShortRetryPeriod : RetryPeriod;
        var attempt = WebhookDeliveries.AfterAttempt(previous, send, result, now, retryPeriod, random);
        var isFinal = attempt.Outcome != WebhookOutcome.Waiting; // delivered, or failed permanently
        return send.Reason switch
        {
            DeliveryReason.Redelivery => // a redelivery gets only one attempt
                progress.AddToHistory(attempt) with { Redeliveries = progress.Redeliveries.Remove(cursor) },
            DeliveryReason.Deferred => isFinal
                ? _deferral.Advance(progress, previous!, now).AddToHistory(attempt)
                : progress with { Deferred = progress.Deferred.Replace(previous!, attempt) },
            DeliveryReason.Probe when !result.IsAccepted => progress,
            DeliveryReason.Probe => _deferral.DeferUpTo(progress, cursor, now).AddToHistory(attempt),
            DeliveryReason.Next => isFinal
                ? progress.AddToHistory(attempt) with { Cursor = cursor, Blocking = null }
                : progress with { Blocking = attempt },
        };
    }

    /// <summary>Progress is stored lazily, but always before the log drops events that a new leader needs.</summary>
    public bool LagsTooFar(WebhookProgress written) => eventLog.FirstAfter(written.Cursor) is { } first
        && (eventLog.CountAfter(written.Cursor) > MaxUnsavedEvents || eventLog.NewestAt - first.At > MaxUnsavedAge);

    private static WebhookStep Send(WebhookProgress progress, DeliveryReason reason, ClusterEvent item) =>
        new(progress, new WebhookSend(reason, item), null);

    /// <summary>A gap event tells the receiver that some events are no longer retained.</summary>
    private ClusterEvent GapEvent() => new()
    {
        Cursor = eventLog.LastDropped, At = eventLog.LastDroppedAt, Type = EventMapper.Daemon, Action = "history",
        Subject = "swarmnet",
    };
}

internal sealed record WebhookSend(DeliveryReason Reason, ClusterEvent Event);

/// <param name="Progress">advanced past the events that need no delivery</param>
/// <param name="Send">null if nothing is due</param>
/// <param name="RequeueAt">when to plan again even without new events; null: never</param>
internal sealed record WebhookStep(WebhookProgress Progress, WebhookSend? Send, DateTimeOffset? RequeueAt);
