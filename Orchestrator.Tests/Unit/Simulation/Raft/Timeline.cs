namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Virtual time and its event queue. Simultaneous events run in the order they were scheduled.</summary>
internal sealed class Timeline
{
    /// <summary>Units of virtual time in one tick of a clock that is neither fast nor slow.</summary>
    public const long Tick = 1000;

    private readonly PriorityQueue<Action, Moment> _planned = new();
    private long _plannedSoFar;

    public long Now { get; private set; }

    public void After(long delay, Action action) => _planned.Enqueue(action, new Moment(Now + delay, _plannedSoFar++));

    /// <summary>Runs the next event.</summary>
    /// <param name="until">Later events are not run.</param>
    /// <returns>False if no event is due by then. The clock then advances to that time.</returns>
    public bool Step(long until)
    {
        if (!_planned.TryPeek(out _, out var moment) || moment.Time > until)
        {
            Now = until;
            return false;
        }
        Now = moment.Time;
        _planned.Dequeue()();
        return true;
    }

    private readonly record struct Moment(long Time, long Order) : IComparable<Moment>
    {
        public int CompareTo(Moment other) =>
            Time != other.Time ? Time.CompareTo(other.Time) : Order.CompareTo(other.Order);
    }
}
