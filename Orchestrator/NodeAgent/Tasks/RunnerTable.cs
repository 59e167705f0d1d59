using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Owns a <see cref="TaskRunner"/> (control loop) for each task on this node, from the task's assignment until
/// it is cleaned up. A new runner adopts the containers that the runtime has already listed for its task.</summary>
/// <remarks>A runner's <c>View</c> is its task and the observed state of the containers.</remarks>
internal sealed partial class RunnerTable(AgentContext agent, RuntimeCalls calls, TaskRunnerEvents events) : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<TaskId, TaskRunner> _runners = new();
    private readonly ConcurrentDictionary<TaskId, TaskId> _replacementOf = new(); // old task to waiting replacement
    private readonly Dictionary<TaskId, ImmutableArray<ContainerObservation>> _containersWithoutRunner = [];
    private readonly Dictionary<TaskRunner, Task> _loops = [];
    private readonly Signal _emptied = new(agent.Clock);
    private readonly CancellationTokenSource _stop = new();
    private readonly ILogger _log = agent.Loggers.For("Agents.RunnerTable");
    private BackupReads? _backupReads;
    private bool _wasListedAtStartup;
    private volatile bool _hasSharing; // set once any task shares another's network or volumes; avoids searches

    /// <summary>Completes once no other host, such as a cloned VM, uses this node's ID. Restarts wait for it.</summary>
    public Task CloneCheck { get; init; } = Task.CompletedTask;

    public TaskScratch Scratch => calls.Scratch; // the tasks' emptyDir volumes

    /// <summary>The backups that are reading the volumes of stopped tasks.</summary>
    public BackupReads VolumeReads => LazyInitializer.EnsureInitialized(ref _backupReads, () => new(Records));

    public TaskRunner? Find(TaskId task) => _runners.GetValueOrDefault(task);

    public IEnumerable<TaskRunner> All() => _runners.Select(pair => pair.Value);

    public ImmutableArray<TaskRecord> Records() => [.. All().Select(runner => runner.View.Task)];

    /// <param name="found">the runtime's containers; null if it did not respond</param>
    public void Restore(ImmutableArray<TaskRecord> tasks, IReadOnlyList<ContainerObservation>? found)
    {
        lock (_lock)
        {
            _wasListedAtStartup = found is not null;
            foreach (var containers in (found ?? []).GroupBy(container => container.TaskId))
                _containersWithoutRunner[containers.Key] = [.. containers];
            foreach (var task in tasks)
                Add(task.AfterRestart(), isAtStartup: true);
        }
    }

    public TaskRecord Assign(Assignment assigned)
    {
        lock (_lock)
        {
            var runner = Find(assigned.TaskId);
            runner?.Assign(assigned);
            var task = runner?.View.Task ?? Add(TaskRecord.New(assigned), isAtStartup: false);
            if (assigned is { Desired: TaskState.Ready, StartsAfter: { } predecessor } && Find(predecessor) is not null)
            {
                _replacementOf[predecessor] = assigned.TaskId;
                StartReplacement(predecessor);
            }
            return task;
        }
    }

    /// <summary>Starts a runner that removes a container of an unknown task, or its whole pod.</summary>
    public void CleanUp(ContainerObservation container, bool isPod)
    {
        lock (_lock)
        {
            _containersWithoutRunner[container.TaskId] = [container];
            var leftover = TaskRecord.ForOrphanedContainer(container.TaskId, isPod ? "" : container.ContainerId);
            if (Find(container.TaskId) is null)
                Add(isPod ? leftover with { Pod = new PodRecord() } : leftover, isAtStartup: false);
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, agent.Clock, ct);
        }
        finally
        {
            await _stop.CancelAsync();
            Task[] remaining;
            lock (_lock)
                remaining = [.. _loops.Values];
            await Task.WhenAll(remaining);
        }
    }

    public async Task WhenEmptyAsync(CancellationToken ct)
    {
        while (!_runners.IsEmpty)
            await _emptied.WaitAsync(ct);
    }

    public void Dispose() => _stop.Dispose();

    private TaskRecord Add(TaskRecord task, bool isAtStartup)
    {
        if (task.Boot.Length == 0)
            task = task with { Boot = agent.Uptime().Boot }; // the host's boot ID, which reveals a reboot
        var view = AdoptContainers(task, isAtStartup);
        _hasSharing |= !task.Assignment.Shared.IsEmpty;
        var runner = new TaskRunner(view, agent, calls, events with { StatusChanged = StatusChanged })
        {
            ReasonToWait = ReasonToWait, BeforeRestart = BeforeRestartAsync,
        };
        _runners[task.TaskId] = runner;
        if (!_stop.IsCancellationRequested)
            _loops[runner] = RunLoopAsync(runner, _stop.Token);
        events.Changed();
        return view.Task;
    }

    /// <summary>Pairs the task with its listed containers. If their state is left unknown, the runner inspects them,
    /// which also detects whether a host or engine shutdown has ended or removed one.</summary>
    private TaskAndContainer AdoptContainers(TaskRecord task, bool isAtStartup)
    {
        if (!_containersWithoutRunner.Remove(task.TaskId, out var containers))
        {
            if (!_wasListedAtStartup)
                return new(task, InspectResult.Unknown); // the runtime did not respond, so containers may exist
            containers = [];
        }
        var hasVanished = !containers.Any(task.IsMain) && Interruptions.NeedsCheck(task, container: null);
        if (hasVanished)
            return new(task, InspectResult.Unknown);
        // After startup, the listing is outdated, and gives only the container's ID.
        var hasStoppedUnexpectedly = containers.Any(container => Interruptions.NeedsCheck(task, container));
        // Only an inspection shows whether a container that an earlier version started is a database.
        var mayLackClaim = task.Status is { State: <= TaskState.Running, Claim: null }
            && WritableMounts.Exist(task.Assignment.Template);
        return TaskProgress.Initial(task, containers, isFresh: isAtStartup && !hasStoppedUnexpectedly && !mayLackClaim);
    }

    private async Task RunLoopAsync(TaskRunner runner, CancellationToken ct)
    {
        // Yield, so that the caller does not run the first steps.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await runner.RunAsync(ct);
                await calls.ReleaseAsync(runner.TaskId, ct);
                if (TryRemove(runner))
                    return;
                continue;
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (NetworkException e)
            {
                LogNotReleased(runner.TaskId.Value, e.Message);
            }
            catch (Exception e)
            {
                LogInternalError(runner.TaskId.Value, e);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>When a task ends, starts its replacement. When it runs, notifies its dependents.</summary>
    private void StatusChanged(TaskId task, TaskStatus status)
    {
        events.StatusChanged(task, status);
        if (status.State.IsTerminal())
        {
            agent.Files.Remove(task);
            agent.Network.MarkEnded(task);
            StartReplacement(task);
        }
        if (status.State == TaskState.Running && _hasSharing)
            TaskSharing.OnSourceRunning(this, task);
    }

    private void StartReplacement(TaskId predecessor)
    {
        if (_replacementOf.TryGetValue(predecessor, out var replacement) && Find(predecessor) is { } old)
            Find(replacement)?.StartAfter(old.View.Task);
    }

    private string? ReasonToWait(Assignment task) =>
        StrayTasks.BlockStart(All().Select(runner => runner.View), task) // ended tasks that may still run
            ? "waiting for the previous task's container to stop"
            : TaskSharing.ReasonToWait(this, task);

    private async Task BeforeRestartAsync(TaskRecord task, CancellationToken ct)
    {
        await CloneCheck.WaitAsync(ct);
        if (_hasSharing)
            TaskSharing.BeforeSourceRestarts(this, task);
        await VolumeReads.CancelAsync(task.Assignment, ct);
    }

    /// <returns>false if the task was assigned again, so that its runner must still report its end</returns>
    private bool TryRemove(TaskRunner runner)
    {
        lock (_lock)
        {
            if (!runner.View.Task.IsDeleted)
                return false;
            _runners.TryRemove(KeyValuePair.Create(runner.TaskId, runner));
            _loops.Remove(runner);
            _replacementOf.TryRemove(runner.TaskId, out _);
        }
        events.Changed();
        if (_runners.IsEmpty)
            _emptied.Set();
        return true;
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "task {Task} has ended but is still attached to its networks, retrying: {Error}")]
    private partial void LogNotReleased(string task, string error);

    [LoggerMessage(Level = LogLevel.Error,
        Message = "task {Task}: an internal error in swarmnet interrupted its processing, resuming")]
    private partial void LogInternalError(string task, Exception e);
}
