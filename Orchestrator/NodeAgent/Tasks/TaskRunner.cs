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
    private TaskAndContainer _view = initial;

    // At most one is set: it cancels the running runtime call at the event that makes the call obsolete.
    private CancellationTokenSource? _abortOnShutdown; // the task has ended or should stop, for any reason
    private CancellationTokenSource? _abortOnEnd; // the task has ended or is fenced
    private CancellationTokenSource? _abortOnFence; // the task is fenced, and its container is not stopped yet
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
                return _view;
        }
    }

    public void Assign(Assignment assignment) => ApplyCommand(view => view with { Task = view.Task.Merge(assignment) });

    /// <inheritdoc cref="TaskRecord.AfterPredecessor"/>
    public void StartAfter(TaskRecord other) =>
        ApplyCommand(view => view with { Task = view.Task.AfterPredecessor(other) });

    /// <summary>Removes a task that the managers have deleted.</summary>
    public void MarkDeleted() => ApplyCommand(view => view with { Task = view.Task with { IsDeleted = true } });

    /// <inheritdoc cref="TaskRecord.AtHostShutdown"/>
    public void EndWithHost() => ApplyCommand(view => view with { Task = view.Task.AtHostShutdown() });

    public void Fence(string reason) => ApplyCommand(view =>
        view with { Task = view.Task with { Fenced = reason, RetryAt = null } });

    /// <summary>Skips the backoff: the runtime has recovered, or a dependency is now running.</summary>
    public void Retry() => ApplyCommand(view =>
    {
        _retryRequested = true;
        return view with { Task = view.Task with { RetryAt = null } };
    });

    /// <summary>Sets a status that was determined without the runtime, unless the task has changed since.</summary>
    public void Report(TaskRecord expected, TaskStatus status)
    {
        Update(view => ReferenceEquals(view.Task, expected)
            ? TaskProgress.Invalidate(TaskProgress.ApplyReport(view, new Step.Report(status)))
            : view);
        _signal.Set();
    }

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

    /// <summary>Runs until the task is completely removed.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await using var prober = new TaskProber(agent, OnProbeResult);
        await using var sidecars = new SidecarProbers(agent, OnProbeResult);
        var hasScratch = View.Task.Assignment.Template.AllMounts().Any(PodFeatures.IsScratch);
        while (true)
        {
            var view = View;
            await prober.SyncAsync(view);
            await sidecars.SyncAsync(view);
            switch (TaskStepper.Next(view.Task, view.Observed, agent.Now))
            {
                case Step.Forget:
                    return;
                case Step.Report report:
                    if (MustSaveBefore(report, view.Task))
                        events.SaveNow();
                    Update(now => ReferenceEquals(now, view) ? TaskProgress.ApplyReport(now, report) : now);
                    break;
                case Step.Call call:
                    await CallAsync(call, ct);
                    break;
                case Step.Wait { Until: null } when hasScratch && view.Task.Status.State.IsTerminal():
                    await calls.Scratch.DeleteAsync(TaskId, ct); // scratch volumes are Kubernetes' emptyDir
                    hasScratch = false;
                    break;
                case Step.Wait wait:
                    await WaitAsync(wait, ct);
                    break;
            }
        }
    }

    private void OnProbeResult(ProbeChange change)
    {
        Update(view => TaskProgress.ApplyProbe(view, change));
        _signal.Set();
    }

    private void OnProbeResult(string sidecar, ProbeChange change)
    {
        Update(view => PodProgress.Probed(view, sidecar, change));
        _signal.Set();
    }

    private async Task CallAsync(Step.Call call, CancellationToken ct)
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var task = Begin(call, abort);
        try
        {
            if (call is InspectPod)
            {
                var containers = await calls.InspectPodAsync(task, abort.Token);
                Update(view => PodProgress.Inspected(view, containers, agent.Moment));
                return;
            }
            await BeforeCallAsync(call, task, abort.Token);
            var found = await calls.ExecuteAsync(task, call, abort.Token);
            Update(view => TaskProgress.ApplySuccess(view, call, found));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            Update(TaskProgress.Invalidate);
        }
        catch (RuntimeException e)
        {
            Update(view => AfterFailure(view, call, e));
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
            throw new RuntimeException(RuntimeFailure.Pending, reason);
        // A restarted daemon must know why the container stopped or started, even if no manager is reachable.
        if (call is SuspendTask or RestartTask && task.Status.Suspension is not null)
            events.SaveNow();
        if (call is RestartTask)
            await BeforeRestart(task, ct);
    }

    private TaskAndContainer AfterFailure(TaskAndContainer view, Step.Call call, RuntimeException error)
    {
        var failed = TaskProgress.ApplyFailure(view, call, error, agent.Moment);
        var skipsBackoff = _retryRequested && error.Failure == RuntimeFailure.Pending;
        return skipsBackoff ? failed with { Task = failed.Task with { RetryAt = null } } : failed;
    }

    /// <summary>Records that a call begins. A container start also records the host's boot ID.</summary>
    private TaskRecord Begin(Step.Call call, CancellationTokenSource abort)
    {
        Update(view => TaskProgress.Begin(view, call));
        if (call is Step.Start or StartPodContainer && agent.Uptime().Boot is var boot && boot != View.Task.Boot)
            Update(view => view with { Task = view.Task with { Boot = boot } });
        lock (_lock)
        {
            _retryRequested = false;
            if (call is Step.Inspect or InspectPod)
                (_inspectionRequested, _inspectedAt) = (false, agent.Now);
            RegisterAbort(call, abort);
            NotifyWaitersAndAbortCall();
            return _view.Task;
        }
    }

    /// <summary>Chooses the event, if any, that cancels the call. Requires the lock.</summary>
    private void RegisterAbort(Step.Call call, CancellationTokenSource abort)
    {
        var isGracefulStop = call is Step.Stop && _view.Task.Fenced.Length == 0 && GracefulStop.AppliesTo(_view.Task);
        if (call is Step.Prepare or StopSidecar)
            _abortOnShutdown = abort;
        if (call is Step.Start or StartPodContainer or RestartTask)
            _abortOnEnd = abort;
        if (call is Step.Inspect or InspectPod or SuspendTask || isGracefulStop) // these would delay the forced stop
            _abortOnFence = abort;
    }

    /// <summary>Waits for a signal, the step's deadline, or the debounced time of a requested inspection.</summary>
    private async Task WaitAsync(Step.Wait wait, CancellationToken ct)
    {
        var (now, until, inspectAt) = (agent.Now, wait.Until, _inspectedAt + Debounce);
        bool mustInspect;
        lock (_lock) // a timed wait is cut short only while the runtime is responsive (IsWatching)
            mustInspect = _inspectionRequested && (until is null || wait.IsWatching);
        if (mustInspect && (now >= inspectAt || now < _inspectedAt)) // the clock may have been set back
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

    private void ApplyCommand(Func<TaskAndContainer, TaskAndContainer> change)
    {
        lock (_lock)
        {
            _view = change(_view);
            NotifyWaitersAndAbortCall();
        }
        events.Changed();
        _signal.Set();
    }

    /// <summary>Completes <see cref="ContainerCreated"/> and cancels an obsolete call. Requires the lock.</summary>
    private void NotifyWaitersAndAbortCall()
    {
        var hasContainer = _view.Task.IsPod
            ? _view.Observed is InspectResult.Present { Container.State: not ContainerState.Created }
            : _view.Task.ContainerId.Length > 0;
        if (hasContainer || _view.Task.IsDeleted || _view.Task.Status.State.IsTerminal())
            _hasContainer.TrySetResult();
        var isOver = _view.Task.Fenced.Length > 0 || _view.Task.Status.State.IsTerminal();
        if (_view.Task.IsDeleted || isOver || _view.Task.Assignment.Desired >= TaskState.Shutdown)
            _abortOnShutdown?.CancelSoon();
        // A queued start could otherwise happen after a replacement is already running on another node.
        if (isOver)
            _abortOnEnd?.CancelSoon();
        if (_view.Task.MustStopNow())
            _abortOnFence?.CancelSoon();
    }

    /// <summary>Applies a locally observed change, and reports a new status to the managers.</summary>
    private void Update(Func<TaskAndContainer, TaskAndContainer> change)
    {
        TaskAndContainer before, after;
        lock (_lock)
        {
            before = _view;
            _view = after = change(before);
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
