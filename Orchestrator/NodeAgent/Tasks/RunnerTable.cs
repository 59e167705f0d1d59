using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Owns a <see cref="TaskRunner"/> (control loop) for each task on this node. The containers that the runtime
/// has listed are kept in <see cref="_containersWithoutRunner"/> until their task gets a runner.</summary>
/// <remarks>A runner's <c>View</c> is its task and the observed state of the containers. A task's dependencies,
/// <c>Assignment.Shared</c>, are the tasks whose network or volumes it joins.</remarks>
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
    private volatile bool _hasDependents; // set once any task has a dependency; avoids needless searches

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
        _hasDependents |= !task.Assignment.Shared.IsEmpty;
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

    /// <summary>Pairs the task with its listed containers. Their listed state is trusted (fresh) only at startup, and
    /// only if it is as expected. Otherwise the runner inspects them, to detect a host or engine shutdown.</summary>
    private TaskAndContainer AdoptContainers(TaskRecord task, bool isAtStartup)
    {
        var hasContainers = _containersWithoutRunner.Remove(task.TaskId, out var found);
        var containers = hasContainers ? found : ImmutableArray<ContainerObservation>.Empty;
        if (!hasContainers && !_wasListedAtStartup) // the runtime did not respond
            return TaskProgress.Initial(task, listed: null, isFresh: false);
        if (!containers.Any(task.IsMain) && Interruptions.NeedsCheck(task, container: null)) // container vanished
            return TaskProgress.Initial(task, listed: null, isFresh: false);
        var hasStoppedUnexpectedly = containers.Any(container => Interruptions.NeedsCheck(task, container));
        return TaskProgress.Initial(task, containers, isFresh: isAtStartup && !hasStoppedUnexpectedly);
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
                Remove(runner);
                return;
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

    /// <summary>When a task ends, starts its replacement. When it runs, wakes the tasks that depend on it.</summary>
    private void StatusChanged(TaskId task, TaskStatus status)
    {
        events.StatusChanged(task, status);
        if (status.State.IsTerminal())
        {
            agent.Files.Remove(task);
            agent.Network.MarkEnded(task);
            StartReplacement(task);
        }
        if (status.State != TaskState.Running || !_hasDependents)
            return;
        foreach (var runner in All())
            if (Find(task)?.View is { } owner && HasOutdatedNetwork(runner.View, owner))
                runner.Fence(RestartReason(owner.Task));
            else if (runner.View.Task.Assignment.Shared.Any(shared => shared.TaskId == task))
                runner.Retry();
    }

    /// <summary>The owner got a new network namespace without the agent, as by <c>docker restart</c>.</summary>
    private static bool HasOutdatedNetwork(TaskAndContainer dependent, TaskAndContainer owner) =>
        !owner.Task.IsPod && LosesNetwork(dependent, owner.Task.TaskId) && StartOf(dependent) < StartOf(owner);

    private static DateTimeOffset? StartOf(TaskAndContainer view) =>
        (view.Observed as InspectResult.Present)?.Container.StartedAt;

    private static string RestartReason(TaskRecord owner) =>
        $"{owner.Assignment.TaskName}, whose network this task shares, has restarted";

    private void StartReplacement(TaskId predecessor)
    {
        if (_replacementOf.TryGetValue(predecessor, out var replacement) && Find(predecessor) is { } old)
            Find(replacement)?.StartAfter(old.View.Task);
    }

    private string? ReasonToWait(Assignment task)
    {
        if (StrayTasks.BlockStart(All().Select(runner => runner.View), task)) // ended tasks that may still run
            return "waiting for the previous task's container to stop";
        var restarting = task.Shared.FirstOrDefault(
            shared => Find(shared.TaskId) is { } dependency && InPlaceStepper.IsDown(dependency.View.Task));
        return restarting is null ? null : $"waiting for the task of {restarting.Service} to start again";
    }

    private async Task BeforeRestartAsync(TaskRecord task, CancellationToken ct)
    {
        await CloneCheck.WaitAsync(ct);
        // Without a pause container, the task gets a new network namespace, so tasks that joined the old one must stop.
        foreach (var runner in _hasDependents && !task.IsPod ? All() : [])
            if (LosesNetwork(runner.View, task.TaskId))
                runner.Fence(RestartReason(task));
        await VolumeReads.CancelAsync(task.Assignment, ct);
    }

    private static bool LosesNetwork(TaskAndContainer view, TaskId dependency) =>
        view.Observed.AnyRunning && SharesNetwork(view.Task.Assignment, dependency)
        && (view.Task.IsPod || !InPlaceStepper.IsDown(view.Task)); // IsDown: awaiting an in-place restart

    private static bool SharesNetwork(Assignment task, TaskId dependency) =>
        RuntimeCalls.SourcesOf(task).Any(shared => shared.TaskId == dependency && shared.Dependency.Network);

    private void Remove(TaskRunner runner)
    {
        lock (_lock)
        {
            _runners.TryRemove(KeyValuePair.Create(runner.TaskId, runner));
            _loops.Remove(runner);
            _replacementOf.TryRemove(runner.TaskId, out _);
        }
        events.Changed();
        if (_runners.IsEmpty)
            _emptied.Set();
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "task {Task} has ended but is still attached to its networks, retrying: {Error}")]
    private partial void LogNotReleased(string task, string error);

    [LoggerMessage(Level = LogLevel.Error,
        Message = "task {Task}: an internal error in swarmnet interrupted its processing, resuming")]
    private partial void LogInternalError(string task, Exception e);
}
