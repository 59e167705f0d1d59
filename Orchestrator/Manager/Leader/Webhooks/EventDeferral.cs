namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Sets aside (defers) the events of an object, such as a service, that a webhook's receiver rejects. They are
/// retried separately and in order, so they delay no other object. The blocking event is the failed one that all later
/// events wait for. It is deferred once the receiver has accepted a probe: a later event of another object. Pure.
/// </summary>
internal sealed class EventDeferral(EventLog eventLog, Func<ClusterEvent, bool> matchesFilter)
{
    /// <summary>Limits the objects with deferred events. Each adds about 130 bytes to every webhook write.</summary>
    public const int MaxObjects = 1000;

    private const int FailuresBeforeFirstProbe = 3;

    public static bool IsDeferred(ImmutableArray<WebhookDelivery> deferred, ClusterEvent item) =>
        deferred.Any(delivery => delivery.Subject == item.Subject);

    /// <returns>null if no probe may be sent, or no other object has an event</returns>
    public ClusterEvent? ChooseProbe(WebhookProgress progress, int failedProbes)
    {
        // While objects are deferred, the receiver is known to accept other events, so one attempt suffices.
        var needed = progress.Deferred.IsEmpty ? FailuresBeforeFirstProbe : 1;
        if (progress.Blocking is not { } blocking || blocking.Attempts < needed)
            return null;
        if (progress.Deferred.Length >= MaxObjects || eventLog.Find(blocking.Cursor) is null)
            return null;
        var seen = progress.Deferred.Select(item => item.Subject).Append(blocking.Subject).ToHashSet();
        var candidates = new List<ClusterEvent>(); // the first event of each other object
        foreach (var item in eventLog.After(blocking.Cursor))
            if (!seen.Contains(item.Subject) && matchesFilter(item))
            {
                seen.Add(item.Subject);
                candidates.Add(item);
            }
        if (candidates.Count == 0)
            return null;
        // Every other probe tries the next candidate in order. A receiver may reject a whole burst of events of one
        // type, so the probes in between try the newest candidate of another type.
        return int.IsEvenInteger(failedProbes)
            ? candidates[failedProbes / 2 % candidates.Count]
            : candidates.FindLast(item => WebhookDeliveries.NameOf(item) != blocking.Event) ?? candidates[^1];
    }

    /// <summary>Moves the cursor to a probe that was accepted. The blocking event and the events between the two are
    /// still undelivered, so their objects are deferred.</summary>
    public WebhookProgress DeferUpTo(WebhookProgress progress, EventCursor probe, DateTimeOffset now)
    {
        var deferred = progress.Deferred.Add(progress.Blocking!);
        var cursor = progress.Blocking!.Cursor;
        foreach (var item in EventsBetween(cursor, probe))
        {
            if (item.Cursor != probe && matchesFilter(item) && !IsDeferred(deferred, item))
            {
                if (deferred.Length == MaxObjects)
                    break; // the cursor stops early, so the probe's event is later sent again
                deferred = deferred.Add(WebhookDeliveries.NewDue(item, now));
            }
            cursor = item.Cursor;
        }
        return progress with { Cursor = cursor, Blocking = null, Deferred = deferred };
    }

    /// <summary>Advances a deferred object to its next event, or removes it if none is left.</summary>
    public WebhookProgress Advance(WebhookProgress progress, WebhookDelivery finished, DateTimeOffset now)
    {
        var next = EventsBetween(finished.Cursor, progress.Cursor)
            .FirstOrDefault(item => item.Subject == finished.Subject && matchesFilter(item));
        return progress with
        {
            Deferred = next is null
                ? progress.Deferred.Remove(finished)
                : progress.Deferred.Replace(finished, WebhookDeliveries.NewDue(next, now)),
        };
    }

    private IEnumerable<ClusterEvent> EventsBetween(EventCursor after, EventCursor last) =>
        eventLog.After(after).TakeWhile(item => !item.Cursor.IsAfter(last));
}
