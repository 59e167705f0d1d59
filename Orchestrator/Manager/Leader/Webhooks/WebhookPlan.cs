using Orchestrator.Control.Store;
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

/// <summary>Decides what a webhook sends next, and updates its delivery progress from the response. Events are sent in
/// order, so a failed event blocks the rest. To tell a poison message from an outage, a probe is sent: a later event of
/// another object (service, node, etc.). If the receiver accepts the probe, the blocking event is deferred: it is
/// retried separately, and delays only the events of its own object. Pure.</summary>
internal sealed class WebhookPlan(EventLog eventLog, Func<ClusterEvent, bool> matchesFilter)
{
    private const int MaxHistoryPerOutcome = 20;

    /// <summary>Limits the objects with deferred events. Each adds about 130 bytes to every webhook write.</summary>
    private const int MaxDeferred = 1000;

    /// <summary>From this many deferred objects on, <see cref="ShortRetryPeriod"/> applies, to free up space.</summary>
    private const int ManyDeferred = MaxDeferred / 2;

    private const int FailuresBeforeFirstProbe = 3;

    private static readonly TimeSpan RetryPeriod = TimeSpan.FromHours(24);
    private static readonly TimeSpan ShortRetryPeriod = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromHours(1);

    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10));

    /// <summary>The stored cursor may lag by this many events, far fewer than the event log retains.</summary>
    private const int MaxUnsavedEvents = EventLog.Limit / 10;

    private static readonly TimeSpan MaxUnsavedAge = TimeSpan.FromHours(1);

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
            if (IsDeferred(progress.Deferred, item) || !matchesFilter(item))
                progress = progress with { Cursor = item.Cursor };
            else
                return Send(progress, DeliveryReason.Next, item);
        return NextDeferred(progress with { Blocking = null }, probesAt: null, now);
    }

    private WebhookStep NextDuringBackoff(WebhookProgress progress, ProbeState probing, DateTimeOffset now)
    {
        var probe = probing.NextAttempt <= now ? ChooseProbe(progress, probing.Attempts) : null;
        // A probe may only directly follow a rejection of the blocking event. Otherwise an outage may have ended
        // unnoticed: the probe would succeed, and the backlog would arrive out of order.
        if (probe is not null && probing.FollowsRejection)
            return Send(progress, DeliveryReason.Probe, probe);
        if (probe is not null && !probing.IsThrottled) // retry the blocking event early, so that the probe can follow
            return Send(progress, DeliveryReason.Next, eventLog.Find(progress.Blocking!.Cursor)!);
        return NextDeferred(progress, probing.NextAttempt > now ? probing.NextAttempt : null, now);
    }

    /// <summary>Deferred events come last, because each may take a full response timeout.</summary>
    private WebhookStep NextDeferred(WebhookProgress progress, DateTimeOffset? probesAt, DateTimeOffset now)
    {
        while (progress.Deferred.FirstOrDefault(item => item.NextAttempt <= now) is { } due)
            if (eventLog.Find(due.Cursor) is { } deferredEvent)
                return Send(progress, DeliveryReason.Deferred, deferredEvent);
            else
                progress = AddToHistory(AdvanceDeferred(progress, due, now), due with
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
        var blocking = IsDeliveryOf(progress.Blocking, send.Event) ? progress.Blocking : null;
        var previous = isDeferred ? progress.Deferred.First(delivery => delivery.Cursor == cursor) : blocking;
        var retryPeriod = isDeferred && progress.Deferred.Length >= ManyDeferred ? ShortRetryPeriod : RetryPeriod;
        var attempt = RecordAttempt(previous, send, result, now, retryPeriod, random);
        var isFinal = attempt.Outcome != WebhookOutcome.Waiting; // delivered, or failed permanently
        return send.Reason switch
        {
            DeliveryReason.Redelivery => // a redelivery gets only one attempt
                AddToHistory(progress with { Redeliveries = progress.Redeliveries.Remove(cursor) }, attempt),
            DeliveryReason.Deferred => isFinal
                ? AddToHistory(AdvanceDeferred(progress, previous!, now), attempt)
                : progress with { Deferred = progress.Deferred.Replace(previous!, attempt) },
            DeliveryReason.Probe when !result.IsAccepted => progress,
            DeliveryReason.Probe => AddToHistory(Defer(progress, cursor, now), attempt),
            DeliveryReason.Next => isFinal
                ? AddToHistory(progress with { Cursor = cursor, Blocking = null }, attempt)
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

    private static bool IsGap(ClusterEvent item) => item.Type == EventMapper.Daemon;

    /// <summary>A gap event is compared by name, because its cursor advances as the log drops more events.</summary>
    private static bool IsDeliveryOf(WebhookDelivery? delivery, ClusterEvent item) => delivery is not null
        && (IsGap(item) ? delivery.Event == NameOf(item) : delivery.Cursor == item.Cursor);

    private static bool IsDeferred(ImmutableArray<WebhookDelivery> deferred, ClusterEvent item) =>
        deferred.Any(delivery => delivery.Subject == item.Subject);

    /// <summary>The candidates are the first event of each other object. A receiver may reject a whole burst of events
    /// of one type, so probes alternate between the next candidate in order and the newest of another type.</summary>
    private ClusterEvent? ChooseProbe(WebhookProgress progress, int attempts)
    {
        // While objects are deferred, the receiver is known to accept other events, so one attempt suffices.
        var needed = progress.Deferred.IsEmpty ? FailuresBeforeFirstProbe : 1;
        if (progress.Blocking is not { } blocking || blocking.Attempts < needed
            || progress.Deferred.Length >= MaxDeferred || eventLog.Find(blocking.Cursor) is null)
            return null;
        var seenObjects = progress.Deferred.Select(item => item.Subject).Append(blocking.Subject)
            .ToHashSet(StringComparer.Ordinal);
        var candidates = new List<ClusterEvent>();
        foreach (var item in eventLog.After(blocking.Cursor))
            if (!seenObjects.Contains(item.Subject) && matchesFilter(item) && seenObjects.Add(item.Subject))
                candidates.Add(item);
        if (candidates.Count == 0)
            return null;
        var (round, parity) = Math.DivRem(attempts, 2);
        return parity == 0
            ? candidates[round % candidates.Count]
            : candidates.FindLast(item => NameOf(item) != blocking.Event) ?? candidates[^1];
    }

    /// <summary>After a successful probe, defers the blocking event and the events that the probe skipped. At the limit
    /// of deferred objects, the cursor stops early, and the probe's event is later sent again.</summary>
    private WebhookProgress Defer(WebhookProgress progress, EventCursor accepted, DateTimeOffset now)
    {
        var (deferred, done) = (progress.Deferred.Add(progress.Blocking!), progress.Blocking!.Cursor);
        foreach (var item in eventLog.After(done).TakeWhile(item => !item.Cursor.IsAfter(accepted)))
        {
            if (item.Cursor != accepted && matchesFilter(item) && !IsDeferred(deferred, item))
            {
                if (deferred.Length == MaxDeferred)
                    break;
                deferred = deferred.Add(NewDueDelivery(item, now));
            }
            done = item.Cursor;
        }
        return progress with { Cursor = done, Blocking = null, Deferred = deferred };
    }

    /// <summary>Advances a deferred object to its next event, or removes it if none is left.</summary>
    private WebhookProgress AdvanceDeferred(WebhookProgress progress, WebhookDelivery first, DateTimeOffset now)
    {
        var next = eventLog.After(first.Cursor).TakeWhile(item => !item.Cursor.IsAfter(progress.Cursor))
            .FirstOrDefault(item => item.Subject == first.Subject && matchesFilter(item));
        return progress with
        {
            Deferred = next is null
                ? progress.Deferred.Remove(first)
                : progress.Deferred.Replace(first, NewDueDelivery(next, now)),
        };
    }

    private static WebhookProgress AddToHistory(WebhookProgress progress, WebhookDelivery delivery)
    {
        var past = progress.History.Add(delivery);
        if (past.Count(item => item.Outcome == delivery.Outcome) > MaxHistoryPerOutcome)
            past = past.Remove(past.First(item => item.Outcome == delivery.Outcome));
        return progress with { History = past };
    }

    private static WebhookDelivery RecordAttempt(
        WebhookDelivery? previous, WebhookSend send, WebhookResult result, DateTimeOffset now, TimeSpan retryPeriod,
        double random)
    {
        var attempts = (previous?.Attempts ?? 0) + 1;
        var first = previous is { Attempts: > 0 } ? previous.FirstAttempt : now;
        var isLast = send.Reason == DeliveryReason.Redelivery || (!IsGap(send.Event) && now - first >= retryPeriod);
        var onFailure = isLast ? WebhookOutcome.GivenUp : WebhookOutcome.Waiting;
        var outcome = result.IsAccepted ? WebhookOutcome.Delivered : onFailure;
        var backoff = Delays.Delay(attempts, random);
        var retryAfter = result.RetryAfter < MaxRetryAfter ? result.RetryAfter : MaxRetryAfter;
        var delay = retryAfter > backoff ? retryAfter : backoff;
        return NewDelivery(send.Event) with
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

    private static WebhookDelivery NewDueDelivery(ClusterEvent item, DateTimeOffset now) =>
        NewDelivery(item) with { FirstAttempt = now, LastAttempt = now, NextAttempt = now };

    private static WebhookDelivery NewDelivery(ClusterEvent item) => new()
    {
        Cursor = item.Cursor, Event = NameOf(item), Subject = item.Subject,
        Name = item.Attributes.GetValueOrDefault("name", ""),
    };

    private static string NameOf(ClusterEvent item) => $"{item.Type}.{item.Action}";
}

internal sealed record WebhookSend(DeliveryReason Reason, ClusterEvent Event);

/// <param name="Progress">advanced past the events that need no delivery</param>
/// <param name="Send">null if nothing is due</param>
/// <param name="RequeueAt">when to plan again even without new events; null: never</param>
internal sealed record WebhookStep(WebhookProgress Progress, WebhookSend? Send, DateTimeOffset? RequeueAt);

/// <param name="Attempts">the number of failed probes</param>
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

/// <param name="Status">the HTTP status; 0 if there was no response</param>
/// <param name="Error">empty if the event was accepted</param>
internal sealed record WebhookResult(int Status, string Error)
{
    private const int MaxLength = 200;

    public bool IsAccepted => Error.Length == 0;

    public TimeSpan RetryAfter { get; init; }

    /// <summary>The failure is known to concern the receiver and not the event, so no event may overtake it.</summary>
    public bool IsOutage { get; init; }

    public static WebhookResult Outage(string error) => new(0, Truncate(error)) { IsOutage = true };

    /// <summary>Errors are stored, so text from a receiver must be bounded.</summary>
    public static string Truncate(string error) => error.Length > MaxLength ? $"{error[..MaxLength]}…" : error;
}
