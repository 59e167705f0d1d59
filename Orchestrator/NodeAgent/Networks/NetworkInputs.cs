using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Collects the desired network state from the managers' versioned updates and from this node's tasks, and
/// tracks which version has been acknowledged. Thread-safe.</summary>
internal sealed partial class NetworkInputs(TimeProvider time, ILogger logger)
{
    /// <summary>Without a session for this long, the managers are unreachable. Longer than a leader election.</summary>
    private static readonly TimeSpan ManagerTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<WaitingTask> _waiting = [];
    private DesiredNetworkState _desired = new(NetworkView.Empty, [], ImmutableDictionary<TaskId, TaskNetworks>.Empty);
    private ulong _acknowledged;
    private int _fullSyncs;
    private long? _sessionLostAt;

    public DesiredNetworkState Desired => Volatile.Read(ref _desired);

    public ulong Acknowledged => Volatile.Read(ref _acknowledged);

    public void Receive(NetworkUpdate update)
    {
        lock (_lock)
        {
            _sessionLostAt = null;
            if (update.Complete) // a full sync
            {
                _fullSyncs++;
                Volatile.Write(ref _acknowledged, 0);
            }
            if (_desired.View.With(update) is { } view)
                _desired = _desired with { View = view };
            else
                LogMissedUpdate(logger, update.AppliesTo, _desired.View.Version);
        }
    }

    /// <summary>Treats replacement tasks as ready once the managers, who would report that, are unreachable.</summary>
    /// <returns>whether the desired state has changed</returns>
    public bool RecordLostSession()
    {
        lock (_lock)
        {
            _sessionLostAt ??= time.GetTimestamp();
            if (time.GetElapsedTime(_sessionLostAt.Value) < ManagerTimeout
                || _desired.View.WithReplacementsReady() is not { } view)
                return false;
            _desired = _desired with { View = view };
            return true;
        }
    }

    public bool HasLostSession()
    {
        lock (_lock)
            return _sessionLostAt is not null;
    }

    /// <returns>false if <paramref name="change"/> has returned its argument</returns>
    public bool Update(Func<DesiredNetworkState, DesiredNetworkState> change)
    {
        lock (_lock)
        {
            var before = _desired;
            _desired = change(before);
            return !ReferenceEquals(before, _desired);
        }
    }

    /// <summary>Adds the task to the desired state. The caller must later call <see cref="StopWaiting"/>.</summary>
    public WaitingTask Prepare(TaskNetworks task)
    {
        var waiting = new WaitingTask(task.Task);
        lock (_lock)
        {
            _desired = _desired with { PreparedTasks = _desired.PreparedTasks.SetItem(task.Task, task) };
            _waiting.Add(waiting);
        }
        return waiting;
    }

    /// <summary>The caller must later call <see cref="StopWaiting"/>.</summary>
    public WaitingTask WaitForPortRules(TaskId task)
    {
        var waiting = new WaitingTask(task, NeedsOnlyPortRules: true);
        lock (_lock)
            _waiting.Add(waiting);
        return waiting;
    }

    public void StopWaiting(WaitingTask task)
    {
        lock (_lock)
            _waiting.Remove(task);
    }

    public NetworkSnapshot Snapshot()
    {
        lock (_lock)
            return new(_desired, [.. _waiting], new ViewVersion(_desired.View.Version, _fullSyncs));
    }

    /// <returns>false if the version was already acknowledged, or predates the last full sync</returns>
    public bool Acknowledge(ViewVersion version)
    {
        lock (_lock)
        {
            var isNew = version.FullSyncs == _fullSyncs && _acknowledged < version.Value;
            if (isNew)
                Volatile.Write(ref _acknowledged, version.Value);
            return isNew;
        }
    }

    [LoggerMessage(LogLevel.Warning,
        "Received a network update for version {AppliesTo}, but this node has version {Number}")]
    private static partial void LogMissedUpdate(ILogger logger, ulong appliesTo, ulong number);
}

internal sealed record NetworkSnapshot(
    DesiredNetworkState Desired, ImmutableArray<WaitingTask> Waiting, ViewVersion Version);

/// <summary>Each full sync restarts the versions, so a version is valid only with the count of syncs.</summary>
internal readonly record struct ViewVersion(ulong Value, int FullSyncs);

/// <summary>A task that is waiting for its networks. Its result is their MTU.</summary>
internal sealed record WaitingTask(TaskId Task, bool NeedsOnlyPortRules = false)
{
    internal TaskCompletionSource<int> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
