namespace Orchestrator.NodeAgent.Sessions;

/// <summary>
/// Queues the latest status of each task for the managers. Statuses accumulate until the last report is acknowledged,
/// so a busy manager gets fewer, larger reports. Transient states are delayed briefly: each report costs the managers a
/// disk flush, and takes time on the host that the starting container needs.
/// </summary>
internal sealed class StatusOutbox(TimeProvider clock)
{
    /// <summary>How long a transient state is held back in case a later state replaces it.</summary>
    public static readonly TimeSpan TransientDelay = TimeSpan.FromMilliseconds(100);

    public const int MaxStatusesPerReport = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<TaskId, TaskStatus> _waiting = [];
    private readonly Dictionary<TaskId, TaskStatus> _sent = [];
    private ulong _number;

    /// <summary>The number of the latest non-empty report.</summary>
    private ulong _lastReport;
    private bool _isUrgent;
    private string _errorOverride = "";

    private long _waitingSince;

    /// <summary>The acknowledgements that must precede a confirmation; null if none is requested.</summary>
    private int? _reportsAhead;

    /// <summary>Called when there may be a report to send.</summary>
    public Action Ready { get; set; } = static () => { };

    /// <summary>While set, all running tasks are reported with this error, so they get no new connections.</summary>
    public string ErrorOverride
    {
        set
        {
            lock (_lock)
                _errorOverride = value;
        }
    }

    /// <summary>The managers have acknowledged every status.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_lock)
                return _waiting.Count == 0 && _sent.Count == 0;
        }
    }

    public void Put(TaskId task, TaskStatus status)
    {
        lock (_lock)
        {
            if (_waiting.Count == 0)
                (_waitingSince, _isUrgent) = (clock.GetTimestamp(), false);
            _waiting[task] = status;
            _isUrgent |= !IsTransient(status.State);
        }
        Ready();
    }

    /// <summary>Drops the statuses of a task that the managers have deleted.</summary>
    public void Remove(TaskId task)
    {
        lock (_lock)
        {
            _waiting.Remove(task);
            _sent.Remove(task);
        }
    }

    /// <summary>The time until the next report is due; null if none is scheduled.</summary>
    public TimeSpan? DueIn()
    {
        lock (_lock)
            return _sent.Count > 0 || _waiting.Count == 0 ? null : DelayLeft();
    }

    /// <summary>The next report to send; null if none is due or the last one is not acknowledged yet.</summary>
    public AgentStatusReport? Take()
    {
        lock (_lock)
        {
            if (_sent.Count > 0 || _waiting.Count == 0 || DelayLeft() > TimeSpan.Zero)
                return null;
            foreach (var (task, status) in _waiting.Take(MaxStatusesPerReport))
                _sent.Add(task, status);
            foreach (var task in _sent.Keys)
                _waiting.Remove(task);
            _lastReport = ++_number;
            return new AgentStatusReport
            {
                Number = _lastReport,
                Updates =
                [
                    .. _sent.Select(pair => new TaskStatusUpdate { TaskId = pair.Key, Status = ToSend(pair.Value) }),
                ],
            };
        }
    }

    /// <summary>Creates an empty report. The leader's acknowledgement of it renews this node's lease.</summary>
    public AgentStatusReport CreateRenewal()
    {
        lock (_lock)
            return new AgentStatusReport { Number = ++_number };
    }

    /// <summary>That report, and all before it, are durable.</summary>
    public void Acknowledge(ulong number)
    {
        lock (_lock)
        {
            if (number < _lastReport)
                return;
            if (_sent.Count > 0)
                _reportsAhead--;
            _sent.Clear();
        }
        Ready();
    }

    /// <summary>The leader wants to know when it has the statuses that are queued now.</summary>
    public void RequestConfirmation()
    {
        lock (_lock)
            _reportsAhead = (_sent.Count > 0 ? 1 : 0)
                + ((_waiting.Count + MaxStatusesPerReport - 1) / MaxStatusesPerReport);
        Ready();
    }

    /// <returns>null unless a confirmation is due. Later statuses do not delay it</returns>
    public StatusConfirmation? TakeConfirmation()
    {
        lock (_lock)
        {
            if (_reportsAhead is null || (_reportsAhead > 0 && _waiting.Count + _sent.Count > 0))
                return null;
            _reportsAhead = null;
            return new();
        }
    }

    /// <summary>For a new session: requeues unacknowledged statuses, unless newer ones are waiting.</summary>
    public void Restart()
    {
        lock (_lock)
        {
            foreach (var (task, status) in _sent)
                _waiting.TryAdd(task, status);
            _sent.Clear();
            (_number, _lastReport, _reportsAhead) = (0, 0, null);
            _isUrgent = true;
        }
    }

    private TaskStatus ToSend(TaskStatus status) => status.State == TaskState.Running && _errorOverride.Length > 0
        ? status with { Error = _errorOverride }
        : status;

    private static bool IsTransient(TaskState state) =>
        state is TaskState.Accepted or TaskState.Preparing or TaskState.Starting;

    private TimeSpan DelayLeft() => _isUrgent ? TimeSpan.Zero : TransientDelay - clock.GetElapsedTime(_waitingSince);
}
