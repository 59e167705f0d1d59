using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// The reconcile loop of one task, like a kubelet's pod worker: runs the steps that <see cref="TaskStepper"/> chooses,
/// one at a time. To fence a task is to stop it at once, whatever its desired state, as during a network partition.
/// </summary>
internal sealed class TaskRunner(
    TaskAndContainer initial, AgentContext agent, RuntimeCalls calls, TaskRunnerEvents events)
{
    /// <summary>Delays an inspection that is requested this soon after another: it would mostly repeat it.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Signal _signal = new(agent.Clock);
    private readonly TaskCompletionSource _hasContainer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskAndContainer _state = initial;

    // Each cancels the running runtime call when its event makes the call obsolete. At most one is set.
    private CancellationTokenSource? _abortOnShutdown; // a prepare or sidecar stop: the task has ended or should stop
    private CancellationTokenSource? _abortOnEnd; // a start: the task has ended or is fenced
    private CancellationTokenSource? _abortOnFence; // a call that would delay the forced stop of a fenced task
    private DateTimeOffset _inspectedAt;
    private bool _inspectionRequested;

    /// <summary>A retry was requested during the current call, so a Pending failure needs no backoff.</summary>
    private bool _retryRequested;

    /// <summary>Completes when there is a container, or there will be none. In a pod, it must have started.</summary>
    public Task ContainerCreated => _hasContainer.Task;

    public TaskId TaskId { get; } = initial.Task.TaskId;

    /// <summary>Checked before the container is started. Returns null if nothing blocks the start.</summary>
    public required Func<Assignment, string?> ReasonToWait { get; init; }

    public required Func<TaskRecord, CancellationToken, Task> BeforeRestart { get; init; }

    public TaskAndContainer View
    {
        get
        {
            lock (_lock)
                return _state;
        }
    }

    public void Assign(Assignment next) => ApplyCommand(state => state with { Task = state.Task.Merge(next) });

    /// <inheritdoc cref="TaskRecord.AfterPredecessor"/>
    public void StartAfter(TaskRecord other) =>
        ApplyCommand(state => state with { Task = state.Task.AfterPredecessor(other) });

    /// <summary>Removes a task that the managers have deleted.</summary>
    public void MarkDeleted() => ApplyCommand(state => state with { Task = state.Task with { IsDeleted = true } });

    public void StopForHostShutdown() => ApplyCommand(state => state with { Task = state.Task.AtHostShutdown() });

    public void Fence(string reason) => ApplyCommand(state =>
        state with { Task = state.Task with { Fenced = reason, RetryAt = null } });

    /// <summary>Skips the backoff: the runtime has recovered, or a dependency is now running.</summary>
    public void Retry() => ApplyCommand(state =>
    {
        _retryRequested = true;
        return state with { Task = state.Task with { RetryAt = null } };
    });

    /// <inheritdoc cref="TaskRecord.WithRefusal"/>
    public void RecordRefusal(string request) =>
        UpdateAndWake(state => state with { Task = state.Task.WithRefusal(request) });

    /// <summary>Sets a status that was determined without the runtime, unless the task has changed since.</summary>
    public void Report(TaskRecord expected, TaskStatus status) => UpdateAndWake(state =>
        ReferenceEquals(state.Task, expected)
            ? TaskProgress.Invalidate(TaskProgress.ApplyReport(state, new Step.Report(status)))
            : state);

    /// <summary>
    /// A suspended task is stopped for an operation on its volume. Once it ends, the managers may switch to another
    /// copy of the volume. Unless that end is saved first, a restarted daemon could resume the task on the stale copy.
    /// </summary>
    public static bool MustSaveBefore(Step.Report report, TaskRecord task) =>
        task.Status.Suspension is not null && report.Status.State.IsTerminal();

    /// <summary>Requests an inspection, because a runtime event shows that the container may have changed.</summary>
    public void RequestInspection()
    {
        lock (_lock)
            _inspectionRequested = true;
        _signal.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        await using var prober = new TaskProber(agent, OnProbeResult);
        await using var sidecars = new SidecarProbers(agent, OnProbeResult);
        var hasScratch = View.Task.Assignment.Template.AllMounts().Any(PodFeatures.IsScratch);
        while (true)
        {
            var state = View;
            await prober.SyncAsync(state);
            await sidecars.SyncAsync(state);
            switch (TaskStepper.Next(state.Task, state.Observed, agent.Now))
            {
                case Step.Forget: // the task is deleted, and nothing is left to clean up
                    return;
                case Step.Report report:
                    if (MustSaveBefore(report, state.Task))
                        events.SaveNow();
                    Update(latest => ReferenceEquals(latest, state) ? TaskProgress.ApplyReport(state, report) : latest);
                    break;
                case Step.Call call:
                    await CallAsync(call, ct);
                    break;
                case Step.Wait { Until: null } when hasScratch && state.Task.Status.State.IsTerminal():
                    await calls.Scratch.DeleteAsync(TaskId, ct); // scratch volumes are Kubernetes' emptyDir
                    hasScratch = false;
                    break;
                case Step.Wait wait:
                    await WaitAsync(wait, ct);
                    break;
            }
        }
    }

    private void OnProbeResult(ProbeChange change) => UpdateAndWake(state => TaskProgress.ApplyProbe(state, change));

    private void OnProbeResult(string sidecar, ProbeChange change) =>
        UpdateAndWake(state => PodProgress.Probed(state, sidecar, change));

    private void UpdateAndWake(Func<TaskAndContainer, TaskAndContainer> change)
    {
        Update(change);
        _signal.Set();
    }

    private async Task CallAsync(Step.Call call, CancellationToken ct)
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var task = RecordCallStart(call, abort);
        try
        {
            if (call is InspectPod)
            {
                var containers = await calls.InspectPodAsync(task, abort.Token);
                Update(state => PodProgress.Inspected(state, containers, agent.Moment));
                return;
            }
            await BeforeCallAsync(call, task, abort.Token);
            var found = await calls.ExecuteAsync(task, call, abort.Token);
            Update(state => TaskProgress.ApplySuccess(state, call, found));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            Update(TaskProgress.Invalidate);
        }
        catch (RuntimeException e)
        {
            Update(state => AfterFailure(state, call, e));
            events.CallFailed(TaskId, call, e);
        }
        finally
        {
            lock (_lock)
                _abortOnShutdown = _abortOnEnd = _abortOnFence = null;
        }
    }

    /// <exception cref="RuntimeException">Pending: the call would start a container that must still wait</exception>
    private async Task BeforeCallAsync(Step.Call call, TaskRecord task, CancellationToken ct)
    {
        var isStart = call is Step.Start or StartPodContainer { IsRestart: false } or RestartTask;
        if (isStart && ReasonToWait(task.Assignment) is { } reason)
            throw RuntimeException.Pending(reason);
        // A restarted daemon must know why the container stopped or started, even if no manager is reachable.
        if (call is SuspendTask or RestartTask && task.Status.Suspension is not null)
            events.SaveNow();
        if (call is RestartTask)
            await BeforeRestart(task, ct);
    }

    private TaskAndContainer AfterFailure(TaskAndContainer state, Step.Call call, RuntimeException error)
    {
        var failed = TaskProgress.ApplyFailure(state, call, error, agent.Moment);
        var skipsBackoff = _retryRequested && error.Failure == RuntimeFailure.Pending;
        return skipsBackoff ? failed with { Task = failed.Task with { RetryAt = null } } : failed;
    }

    private TaskRecord RecordCallStart(Step.Call call, CancellationTokenSource abort)
    {
        Update(state => TaskProgress.Begin(state, call));
        if (call is Step.Start or StartPodContainer)
        {
            // The host may have rebooted since the assignment. Only a reboot after the start interrupts the task.
            var boot = agent.Uptime().Boot;
            if (boot != View.Task.Boot)
                Update(state => state with { Task = state.Task with { Boot = boot } });
        }
        lock (_lock)
        {
            _retryRequested = false;
            if (call is Step.Inspect or InspectPod)
                (_inspectionRequested, _inspectedAt) = (false, agent.Now);
            RegisterAbort(call, abort);
            NotifyWaitersAndAbortCall();
            return _state.Task;
        }
    }

    /// <summary>Chooses the event, if any, that cancels the call. Requires the lock.</summary>
    private void RegisterAbort(Step.Call call, CancellationTokenSource abort)
    {
        var isGracefulStop = call is Step.Stop && _state.Task.Fenced.Length == 0 && GracefulStop.AppliesTo(_state.Task);
        if (call is Step.Prepare or StopSidecar)
            _abortOnShutdown = abort;
        if (call is Step.Start or StartPodContainer or RestartTask)
            _abortOnEnd = abort;
        if (call is Step.Inspect or InspectPod or SuspendTask || isGracefulStop)
            _abortOnFence = abort;
    }

    /// <summary>Waits for a signal, the step's deadline, or the debounced time of a requested inspection.</summary>
    private async Task WaitAsync(Step.Wait wait, CancellationToken ct)
    {
        var (now, until, inspectAt) = (agent.Now, wait.Until, _inspectedAt + Debounce);
        bool mustInspect;
        lock (_lock)
            mustInspect = _inspectionRequested && wait.EndsOnContainerEvent();
        var isDebouncing = now >= _inspectedAt && now < inspectAt; // not if the clock was set back
        if (mustInspect && !isDebouncing)
        {
            lock (_lock)
                _inspectionRequested = false;
            Update(TaskProgress.Invalidate); // forgets the container's state, so that it is inspected again
            return;
        }
        if (mustInspect && (until is null || until > inspectAt))
            until = inspectAt;
        if (until is null)
            await _signal.WaitAsync(ct);
        else
            await _signal.WaitAsync(until.Value - now, ct);
    }

    /// <summary>Applies a change from outside the runner, and wakes it. It reports no status.</summary>
    private void ApplyCommand(Func<TaskAndContainer, TaskAndContainer> change)
    {
        lock (_lock)
        {
            _state = change(_state);
            NotifyWaitersAndAbortCall();
        }
        events.Changed();
        _signal.Set();
    }

    /// <summary>Completes <see cref="ContainerCreated"/> and cancels an obsolete call. Requires the lock.</summary>
    private void NotifyWaitersAndAbortCall()
    {
        var hasContainer = _state.Task.IsPod ? _state.Observed.HasStarted : _state.Task.ContainerId.Length > 0;
        if (hasContainer || _state.Task.IsDeleted || _state.Task.Status.State.IsTerminal())
            _hasContainer.TrySetResult();
        var isOver = _state.Task.Fenced.Length > 0 || _state.Task.Status.State.IsTerminal();
        if (_state.Task.IsDeleted || isOver || _state.Task.Assignment.Desired >= TaskState.Shutdown)
            _abortOnShutdown?.CancelSoon();
        // A queued start could otherwise happen after a replacement is already running on another node.
        if (isOver)
            _abortOnEnd?.CancelSoon();
        if (_state.Task.MustStopNow())
            _abortOnFence?.CancelSoon();
    }

    /// <summary>Applies a locally observed change, and reports a new status to the managers.</summary>
    private void Update(Func<TaskAndContainer, TaskAndContainer> change)
    {
        TaskAndContainer before, after;
        lock (_lock)
        {
            before = _state;
            _state = after = change(before);
            NotifyWaitersAndAbortCall();
        }
        if (ReferenceEquals(before.Task, after.Task))
            return;
        if (!ReferenceEquals(before.Task.Status, after.Task.Status) && !after.Task.IsDeleted)
            events.StatusChanged(TaskId, after.Task.Status);
        events.Changed();
    }
}

internal sealed record TaskRunnerEvents
{
    /// <summary>The persisted state is out of date.</summary>
    public required Action Changed { get; init; }

    /// <summary>Writes the tasks to disk before it returns.</summary>
    public Action SaveNow { get; init; } = static () => { };

    public required Action<TaskId, TaskStatus> StatusChanged { get; init; }

    public required Action<TaskId, Step.Call, RuntimeException> CallFailed { get; init; }
}
