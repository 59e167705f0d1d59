namespace Orchestrator.Control.Store;

internal sealed class EventBatch(StateSnapshot before, StateSnapshot after, DateTimeOffset at)
{
    private List<ClusterEvent>? _events;

    public StateSnapshot Before => before;

    public StateSnapshot After => after;

    /// <summary>Whether events say what changed and why. Managers of earlier formats derive less.</summary>
    public bool HasDetails { get; init; }

    public void Add(Table table, string action, string subject, ImmutableSortedDictionary<string, string> attributes) =>
        (_events ??= []).Add(new ClusterEvent
        {
            Cursor = new EventCursor { Index = after.Index, Number = _events.Count },
            At = at,
            Type = StoredKinds.Of(table).Name,
            Action = action,
            Subject = subject,
            Attributes = attributes,
        });

    public EventLog ToLog() => _events is null ? before.Events : before.Events.With(_events);
}
