using Orchestrator.Control.Jobs;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Services;

/// <summary>A working copy of one service's tasks during a reconciliation. Each step sees the changes of the earlier
/// ones. A prepared task has the desired state Ready: it is set up, but not started. As in Swarm, states are ordered,
/// and desired states above Complete mean "stop". <see cref="StopPermit"/> makes every change to a desired state.
/// Stopping a live task needs a permit, which enforces disruption budgets like Kubernetes' Eviction API.</summary>
internal sealed class TaskPlan(ReconcileContext context, ServiceId service)
{
    /// <summary>Blocked stops are polled: no event signals a change in a disruption budget or a restore.</summary>
    private static readonly TimeSpan BudgetPoll = TimeSpan.FromSeconds(1);

    private readonly SortedMapBuilder<ServiceTask> _tasks = context.State.TasksOf(service).ToBuilder();

    private readonly SortedSet<string> _changedKeys = new(StringComparer.Ordinal);

    private readonly SortedDictionary<string, ServiceTask> _foreignBumps = new(StringComparer.Ordinal);

    private readonly HashSet<TaskId> _hidden = [];
    private ImmutableArray<ServiceTask>? _snapshot;
    private ImmutableArray<ServiceTask>? _active;
    private HashSet<TaskSlot>? _completedSlots;
    private DateTimeOffset? _requeueAt;
    private DisruptionCheck? _budgets;

    private readonly Lazy<string?> _waitReason = new(() =>
        context.State.Service(service) is { } owner ? StartGate.ReasonToWait(context.State, owner) : null);

    public StateSnapshot State => context.State;

    /// <summary>Why prepared tasks may not start yet, as with Compose's depends_on; null if they may.</summary>
    public string? WaitReason => _waitReason.Value;

    /// <summary>New slots start in ascending order, as in a StatefulSet; see <see cref="OrderedStart"/>.</summary>
    public bool IsOrdered { get; } =
        context.State.Service(service) is { } stored && IdentityOptions.Ordered.Of(stored.Spec);

    public DateTimeOffset Now => context.Now;

    /// <summary>A snapshot, so that a step may change the plan while it iterates over the tasks.</summary>
    public ImmutableArray<ServiceTask> Tasks => _snapshot ??= [.. _tasks.Values];

    /// <summary>Tasks desired to run, except those on a down node that <see cref="Failover"/> is replacing.</summary>
    public ImmutableArray<ServiceTask> Active =>
        _active ??= [.. Tasks.Where(task => task.IsDesiredToRun() && !IsHidden(task))];

    /// <summary>A job's completed slots, including those whose task completed after a stop request.</summary>
    public IReadOnlySet<TaskSlot> CompletedSlots => _completedSlots ??= Tasks
        .Where(task => task is { Run: > 0, Desired: < TaskState.Remove, Status.State: TaskState.Complete })
        .Select(task => task.SlotKey).ToHashSet();

    public ServiceTask? Find(TaskId id) => _tasks.GetValueOrDefault(id.Value);

    /// <summary>Hides the task from <see cref="Active"/> without changing it, so its slot counts as empty.</summary>
    public void Hide(ServiceTask task)
    {
        _hidden.Add(task.Id);
        _active = null;
    }

    public bool IsHidden(ServiceTask task) => _hidden.Contains(task.Id);

    /// <summary>Writes the task even if it is unchanged. That raises its version, so the store rejects a second
    /// transaction that was decided on the same state.</summary>
    public void BumpVersion(ServiceTask task) => MarkChanged(task.Key);

    /// <summary>Like <see cref="BumpVersion"/>, for tasks of other services.</summary>
    public void BumpForeignVersions(IEnumerable<ServiceTask> tasks)
    {
        foreach (var task in tasks)
            _foreignBumps[task.Key] = task;
    }

    /// <summary>The tasks that must be unchanged at commit time for the admitted stops to be safe.</summary>
    public IEnumerable<Change> Preconditions() =>
        _budgets?.Preconditions().Where(condition => !_changedKeys.Contains(condition.Key)) ?? [];

    public DisruptionCheck NewBudgetCheck()
    {
        var budgets = new DisruptionCheck(State, Now);
        budgets.CountAsStopped(_changedKeys.Select(key => _tasks.GetValueOrDefault(key)).OfType<ServiceTask>()
            .Where(task => !task.IsDesiredToRun()));
        return budgets;
    }

    /// <summary>Whether the disruption budgets let the task stop now. If so, later checks count it as down.</summary>
    /// <param name="budgets">null for the plan's own check, whose preconditions are added to the transaction</param>
    public bool TryAdmitStop(ServiceTask task, StopCause cause, DisruptionCheck? budgets = null) =>
        RequestStopPermit([task], cause, budgets) is not null;

    /// <summary>Stops all of the tasks, or none if the rules of the cause do not allow it now.</summary>
    /// <param name="desired">Shutdown, or Remove to delete them afterwards</param>
    public bool TryStop(IReadOnlyCollection<ServiceTask> tasks, StopCause cause, TaskState desired = TaskState.Shutdown)
    {
        ServiceTask[] running = [.. tasks.Where(task => _tasks[task.Key].IsDesiredToRun())];
        if (RequestStopPermit(running, cause) is not { } permit)
            return false;
        foreach (var task in tasks)
        {
            var current = _tasks[task.Key];
            if (current.IsDesiredToRun() && !current.Status.State.IsTerminal())
                current = current with { StopCause = cause };
            PutIfChanged(permit.Stop(current, desired));
        }
        return true;
    }

    public bool TryStop(ServiceTask task, StopCause cause, TaskState desired = TaskState.Shutdown) =>
        _tasks[task.Key].Desired >= desired || TryStop([task], cause, desired);

    /// <summary>Stops a task that has not failed, and records a user-facing reason.</summary>
    public bool TryEvict(ServiceTask task, StopCause cause, string reason)
    {
        var current = _tasks[task.Key];
        if (current.Status.State.IsTerminal() || current.Desired >= TaskState.Shutdown)
            return TryStop(task, StopCause.Exited);
        if (RequestStopPermit([task], cause) is not { } permit)
            return false;
        Put(StopPermit.MarkShutdown(permit.Evict(current, reason)));
        return true;
    }

    /// <summary>Sets the desired state Shutdown without a permit, because the task has ended or was evicted.</summary>
    public void MarkShutdown(ServiceTask task) => PutIfChanged(StopPermit.MarkShutdown(_tasks[task.Key]));

    /// <param name="after">the task that must exit before the node starts this one; null for none</param>
    public void AllowStart(ServiceTask task, ServiceTask? after)
    {
        if (after is null)
            PutIfChanged(StopPermit.Start(_tasks[task.Key]));
        else if (task.StartsAfter is null)
            Put(_tasks[task.Key] with { StartsAfter = after.Id });
    }

    /// <summary>Cancels the task's move to another node, and prevents further moves until the given time.</summary>
    public void CancelMove(ServiceTask task, DateTimeOffset until) =>
        Put(StopPermit.CancelMove(_tasks[task.Key]) with { StaysUntil = until });

    public void SetState(ServiceTask task, TaskState state, string message) =>
        Put(_tasks[task.Key] with
        {
            Status = _tasks[task.Key].Status with { State = state, Message = message, Error = "", Timestamp = Now },
        });

    public void Delete(ServiceTask task)
    {
        Invariant.Require(_tasks[task.Key].Status.State.IsTerminal(), "a node would stop a task that is deleted");
        _tasks.Remove(task.Key);
        MarkChanged(task.Key);
    }

    /// <param name="restart">null for a task that replaces none</param>
    public void Create(TaskSlot slot, ulong revision, RestartRecord? restart)
    {
        if (DetachedJobs.HasBegun(State, service, slot.Run))
            return;
        if (restart is not null)
            restart = InheritFromReplaced(restart, revision);
        var task = new ServiceTask
        {
            Id = new TaskId(context.Ids.Next()),
            Meta = ObjectMeta.New(Now),
            ServiceId = service,
            Run = slot.Run,
            Slot = slot.Number,
            PinnedNode = slot.Node,
            Revision = revision,
            Status = new TaskStatus { State = TaskState.Pending, Timestamp = Now, Message = "pending task scheduling" },
            Restart = restart,
        };
        // Otherwise the task is only prepared, and PreparedTasks starts it later.
        var startsAtOnce = restart is null && WaitReason is null && !IsOrdered && !MustRunAlone(revision);
        Put(startsAtOnce ? StopPermit.Start(task) : StopPermit.HoldAtReady(task));
    }

    public void RequeueAt(DateTimeOffset at)
    {
        if (_requeueAt is null || at < _requeueAt)
            _requeueAt = at;
    }

    /// <summary>Whether the time has come. If not, requests a reconciliation for it.</summary>
    public bool IsDue(DateTimeOffset time)
    {
        if (time > Now)
            RequeueAt(time);
        return time <= Now;
    }

    /// <summary>Whether the time has come, and the task's node has reported everything that happened before it. If
    /// not, requests a reconciliation.</summary>
    public bool IsObserved(ServiceTask task, DateTimeOffset time)
    {
        if (!IsDue(time))
            return false;
        if (context.Reports.Cover(State, task, time))
            return true;
        RequeueAt(NodeReports.NextCheck(Now, time));
        return false;
    }

    public Decision ToDecision()
    {
        var before = context.State.TasksOf(service);
        var changes = ImmutableArray.CreateBuilder<Change>();
        changes.AddRange(_foreignBumps.Values.Select(Change.Update));
        foreach (var key in _changedKeys)
            if (before.TryGetValue(key, out var deleted) && !_tasks.ContainsKey(key))
                changes.Add(Change.Delete(deleted));
        // Keeps the changes of a slot adjacent, because the decision may be split into several transactions.
        foreach (var task in _changedKeys.Select(key => _tasks.GetValueOrDefault(key)).OfType<ServiceTask>()
            .OrderBy(task => task.Run).ThenBy(task => task.Slot)
            .ThenBy(task => task.PinnedNode?.Value, StringComparer.Ordinal))
            changes.Add(before.ContainsKey(task.Key)
                ? Change.Update(task with { Meta = task.Meta.Touched(Now) })
                : Change.Create(task));
        return new Decision(changes.ToImmutable(), _requeueAt);
    }

    private RestartRecord InheritFromReplaced(RestartRecord restart, ulong revision)
    {
        if (State.Task(restart.Replaces) is not { } replaced)
            return restart;
        restart = restart with { PredecessorPorts = PredecessorPorts.ToInherit(State, replaced, revision) };
        // The slot must wait for the lower ones if it has never started, or if a scale-down has removed it.
        if (IsOrdered)
            restart = restart with
            {
                IsFirstStart = OrderedStart.AwaitsTurn(replaced) || replaced.Desired == TaskState.Remove,
            };
        // An unscheduled task may hold a stopped task's reserved resources. Pass that reservation on to the new task.
        return RetainedResources.PredecessorOf(State, replaced) is { } stopped
            ? restart with { Replaces = stopped.Id }
            : restart;
    }

    /// <summary>An at-most-once task or a volume's single writer may have to wait for a predecessor to stop.</summary>
    private bool MustRunAlone(ulong revision) => State.Revision(service, revision)?.Spec is { } spec
        && (ExclusiveServices.IsOnePerSlot(spec) || WritableMounts.Exist(spec.Template)
            || KeptVolumes.Of(State, spec).Any());

    private StopPermit? RequestStopPermit(ServiceTask[] tasks, StopCause cause, DisruptionCheck? budgets = null)
    {
        if (!StopRules.Of(cause).MayWait)
            return StopPermit.Unconditional(cause, Now);
        budgets ??= _budgets ??= NewBudgetCheck();
        var permit = StopPermit.Request(budgets, tasks, cause, out _);
        if (permit is null
            && (budgets.NeedsPolling || Array.Exists(tasks, task => State.DependentTasksOf(task.Id).Count > 0)))
            RequeueAt(Now + BudgetPoll);
        return permit;
    }

    private void PutIfChanged(ServiceTask task)
    {
        if (!ReferenceEquals(task, _tasks[task.Key]))
            Put(task);
    }

    private void Put(ServiceTask task)
    {
        _tasks[task.Key] = task;
        if (!task.IsDesiredToRun())
            _budgets?.CountAsStopped([task]);
        MarkChanged(task.Key);
    }

    private void MarkChanged(string key)
    {
        _changedKeys.Add(key);
        (_snapshot, _active, _completedSlots) = (null, null, null);
    }
}
