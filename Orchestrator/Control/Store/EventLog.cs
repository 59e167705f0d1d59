using MessagePack;

namespace Orchestrator.Control.Store;

/// <summary>The cluster's recent events, in order. They are replicated for the next leader, but never affect the state
/// machine's decisions. Immutable.</summary>
public sealed class EventLog
{
    public static readonly TimeSpan MaxAge = TimeSpan.FromHours(24);

    public const int Limit = 20_000; // events; about 10 MiB

    public static EventLog Empty { get; } =
        new(ArraySegment<ClusterEvent>.Empty, EventCursor.Start, DateTimeOffset.MinValue);

    /// <summary>Successive logs share one array. Each slot is written once, past the end of existing logs.</summary>
    private readonly ArraySegment<ClusterEvent> _events;

    private EventLog(ArraySegment<ClusterEvent> events, EventCursor droppedTo, DateTimeOffset droppedAt) =>
        (_events, LastDropped, LastDroppedAt) = (events, droppedTo, droppedAt);

    /// <summary>The cursor of the last dropped event. The log holds all later events.</summary>
    public EventCursor LastDropped { get; }

    public DateTimeOffset LastDroppedAt { get; }

    /// <summary>The time of the newest event, even if it was dropped.</summary>
    public DateTimeOffset NewestAt => _events.Count == 0 ? LastDroppedAt : _events[^1].At;

    public static EventLog After(ulong index, DateTimeOffset at) =>
        new(ArraySegment<ClusterEvent>.Empty, EventCursor.After(index), at);

    public static EventLog Of(SerializedEvents serialized) =>
        new(serialized.Events.ToArray(), serialized.LastDropped, serialized.LastDroppedAt);

    public SerializedEvents ToSerialized() =>
        new() { Events = [.. _events], LastDropped = LastDropped, LastDroppedAt = LastDroppedAt };

    public EventLog With(IReadOnlyList<ClusterEvent> appended)
    {
        if (appended.Count == 0)
            return this;
        var all = Append(appended);
        var newest = all[^1].At;
        var dropped = Math.Max(0, all.Count - Limit);
        while (newest - all[dropped].At > MaxAge)
            dropped++;
        return dropped == 0
            ? new EventLog(all, LastDropped, LastDroppedAt)
            : new EventLog(all.Slice(dropped), all[dropped - 1].Cursor, all[dropped - 1].At);
    }

    /// <summary>The events after the cursor. Lazy, because many callers need only the first few.</summary>
    public IEnumerable<ClusterEvent> After(EventCursor cursor)
    {
        for (var at = IndexOfFirstAfter(cursor); at < _events.Count; at++)
            yield return _events[at];
    }

    public int CountAfter(EventCursor cursor) => _events.Count - IndexOfFirstAfter(cursor);

    public ClusterEvent? FirstAfter(EventCursor cursor) => After(cursor).FirstOrDefault();

    /// <summary>Null if the event was dropped or never existed.</summary>
    public ClusterEvent? Find(EventCursor cursor) =>
        FirstAfter(cursor.JustBefore) is { } found && found.Cursor == cursor ? found : null;

    private ArraySegment<ClusterEvent> Append(IReadOnlyList<ClusterEvent> added)
    {
        var (array, start, count) = (_events.Array!, _events.Offset, _events.Count + added.Count);
        // Only the first successor of this log can use the free slots; any other one copies the array.
        if (start + count > array.Length
            || Interlocked.CompareExchange(ref array[start + _events.Count], added[0], null!) is not null)
        {
            // The spare slots also bound how many dropped events the array keeps alive.
            (array, start) = (new ClusterEvent[count + (count / 8)], 0);
            _events.CopyTo(array);
        }
        for (var at = 0; at < added.Count; at++)
            array[start + _events.Count + at] = added[at];
        return new(array, start, count);
    }

    private int IndexOfFirstAfter(EventCursor cursor)
    {
        var (from, to) = (0, _events.Count);
        while (from < to)
        {
            var middle = from + ((to - from) / 2);
            if (_events[middle].Cursor.IsAfter(cursor))
                to = middle;
            else
                from = middle + 1;
        }
        return from;
    }
}

[MessagePackObject]
public sealed record SerializedEvents
{
    [Key(0)] public EventCursor LastDropped { get; init; } = EventCursor.Start;

    [Key(1)] public DateTimeOffset LastDroppedAt { get; init; }

    [Key(2)] public ImmutableArray<ClusterEvent> Events { get; init; } = [];
}
