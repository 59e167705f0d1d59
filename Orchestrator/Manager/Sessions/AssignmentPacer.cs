namespace Orchestrator.Manager.Sessions;

/// <summary>Rate-limits assignment messages during a long scale-up of a large cluster, so that each carries several
/// tasks. Otherwise each task needs its own assignment, status report and ack, which cost more than placing and storing
/// it.</summary>
/// <remarks>This limits messages, not tasks: a session woken for any reason sends all pending assignments.</remarks>
internal sealed class AssignmentPacer(TimeProvider time)
{
    /// <summary>Messages sent without delay: enough for a task on every node of a very large cluster.</summary>
    public const int Burst = 10_000;

    public const int MessagesPerSecond = 250;

    public static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(15);

    /// <summary>After this time without a new task, waiting would not fill the messages any further.</summary>
    /// <remarks>Must exceed an overloaded leader's gaps between placements, or unbatched messages would prolong the
    /// overload.</remarks>
    public static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly TokenBucket _budget = new(Burst, MessagesPerSecond, time);
    private readonly Signal _added = new(time);
    private readonly Queue<(NodeId Node, long Since)> _queue = new();
    private readonly HashSet<NodeId> _queued = [];
    private long _lastAdded;

    /// <summary>Queues a node that has a new task. Thread-safe.</summary>
    public void Add(NodeId node)
    {
        lock (_gate)
        {
            _lastAdded = time.GetTimestamp();
            if (!_queued.Add(node))
                return;
            _queue.Enqueue((node, _lastAdded));
        }
        _added.Set();
    }

    public async Task RunAsync(SessionTable sessions, CancellationToken ct)
    {
        while (true)
        {
            await sessions.WakeInBatchesAsync(TakeDue(out var isLimited));
            if (isLimited)
                await Task.Delay(Interval, time, ct);
            else
                await _added.WaitAsync(ct);
        }
    }

    /// <summary>The nodes to wake now, in the order of arrival.</summary>
    /// <param name="isLimited">true if other nodes remain queued</param>
    public List<NodeId> TakeDue(out bool isLimited)
    {
        var due = new List<NodeId>();
        lock (_gate)
        {
            var isQuiet = time.GetElapsedTime(_lastAdded) >= QuietPeriod;
            while (_queue.TryPeek(out var next)
                && (_budget.TryTake() || isQuiet || time.GetElapsedTime(next.Since) >= MaxDelay))
            {
                _queued.Remove(_queue.Dequeue().Node);
                due.Add(next.Node);
            }
            isLimited = _queue.Count > 0;
        }
        return due;
    }
}
