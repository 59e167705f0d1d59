using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>One run of a simulated agent process: its tasks and its status reporting.</summary>
internal sealed class AgentProcess
{
    private static readonly TimeSpan SaveDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(30);

    private readonly SimulatedCluster _cluster;
    private readonly SortedDictionary<string, TaskWork> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<TaskId, ImmutableArray<ContainerObservation>> _unclaimed;
    private readonly StatusOutbox _outbox;
    private readonly AgentSessions _sessions;
    private bool _isSavePending;
    private bool _hasCompleteSet;

    public AgentProcess(SimulatedCluster cluster, Host host)
    {
        (_cluster, Host) = (cluster, host);
        _outbox = new StatusOutbox(host.Clock);
        _sessions = new AgentSessions(cluster, this, _outbox);
        _outbox.Ready = _sessions.ScheduleStatusReport;
        _unclaimed = host.Runtime.List().GroupBy(container => container.TaskId)
            .ToDictionary(task => task.Key, task => task.ToImmutableArray());
        foreach (var task in host.Disk.Tasks)
            Add(task.AfterRestart(), isFresh: true);
        After(SweepInterval, Sweep);
    }

    public Host Host { get; }

    public bool IsAlive { get; private set; } = true;

    public DateTimeOffset Now => Host.Clock.GetUtcNow();

    public bool HasSession => _sessions.IsConnected;

    public IEnumerable<TaskRecord> Tasks => _tasks.Values.Select(task => task.View.Task);

    public bool HasStrayPredecessor(Assignment task) => StrayTasks.BlockStart(_tasks.Values.Select(work => work.View), task);

    public void Die() => IsAlive = false;

    public void After(TimeSpan delay, Action action) => _cluster.After(delay, () =>
    {
        if (IsAlive)
            action();
    });

    public void Greeted(SessionSettings settings) => _sessions.Greeted(settings);

    public void Lost(Link link, string leader) => _sessions.Lost(link, leader);

    public bool TrySay(AgentMessage message) => _sessions.TrySay(message);

    public void Hear(StatusAck receipt) => _outbox.Acknowledge(receipt.Number);

    public void RequestConfirmation() => _outbox.RequestConfirmation();

    public void Hear(AssignmentSet set)
    {
        if (!_sessions.Takes(set))
            return;
        foreach (var wanted in set.Put)
        {
            var task = Assign(wanted);
            if (task.NeedsReport(wanted.StoredStatus, set.Complete))
                _outbox.Put(task.TaskId, task.Status);
        }
        HandOver();
        var kept = set.Put.Select(wanted => wanted.TaskId.Value).ToHashSet();
        foreach (var gone in set.Complete ? [.. _tasks.Keys.Where(task => !kept.Contains(task))] : set.Removed.Select(task => task.Value))
            Drop(gone);
        if (!set.Complete)
            return;
        _hasCompleteSet = true;
        After(TimeSpan.Zero, CleanUp);
    }

    /// <summary>Signals that the task's container may have changed.</summary>
    public void Hint(TaskId task) => _tasks.GetValueOrDefault(task.Value)?.Hint();

    /// <summary>Queues a locally observed task status for reporting.</summary>
    public void Tell(TaskId task, TaskStatus status)
    {
        _outbox.Put(task, status);
        HandOver();
    }

    public void Forget(TaskId task)
    {
        _tasks.Remove(task.Value);
        SaveSoon();
    }

    /// <summary>Schedules a save. A crash before the save loses the changes.</summary>
    public void SaveSoon()
    {
        if (_isSavePending)
            return;
        _isSavePending = true;
        After(SaveDelay, () =>
        {
            _isSavePending = false;
            Save();
        });
    }

    public void Save() => Host.Disk = new AgentState { Tasks = [.. Tasks], Session = _sessions.Settings };

    private TaskRecord Assign(Assignment wanted)
    {
        if (!_tasks.TryGetValue(wanted.TaskId.Value, out var task))
            return Add(TaskRecord.New(wanted), isFresh: false);
        task.Command(record => record.Merge(wanted));
        return task.View.Task;
    }

    private void HandOver()
    {
        foreach (var work in _tasks.Values)
            if (work.View.Task.Assignment is { Desired: TaskState.Ready, StartsAfter: { } id }
                && _tasks.TryGetValue(id.Value, out var old))
                work.Command(record => record.AfterPredecessor(old.View.Task));
    }

    private void Drop(string task)
    {
        _tasks.GetValueOrDefault(task)?.Command(record => record with { IsDeleted = true });
        _outbox.Remove(new TaskId(task));
    }

    private TaskRecord Add(TaskRecord task, bool isFresh)
    {
        var listed = _unclaimed.Remove(task.TaskId, out var found) ? found : [];
        var work = new TaskWork(Host.Runtime, this, TaskProgress.Initial(task, listed, isFresh));
        _tasks[task.TaskId.Value] = work;
        SaveSoon();
        return work.View.Task;
    }

    private void Sweep()
    {
        CleanUp();
        After(SweepInterval, Sweep);
    }

    private void CleanUp()
    {
        var listed = Host.Runtime.List().ToDictionary(container => container.TaskId);
        foreach (var task in _tasks.Values)
            if (task.View.Observed.DiffersFrom(listed.GetValueOrDefault(task.View.Task.TaskId)))
                task.Hint();
        foreach (var container in listed.Values.Where(container => _hasCompleteSet && !_tasks.ContainsKey(container.TaskId.Value)))
        {
            _unclaimed[container.TaskId] = [container];
            Add(TaskRecord.ForOrphanedContainer(container.TaskId, container.ContainerId), isFresh: false);
        }
    }
}
