using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Services;

/// <summary>
/// The tasks of one service as the steps of a reconciliation want them; each step sees what the ones before it did.
/// </summary>
internal sealed class TaskPlan(ReconcileContext context, ServiceId service)
{
    /// <summary>Neither other services that share a budget nor the end of a restore trigger a reconciliation.</summary>
    private static readonly TimeSpan BudgetPoll = TimeSpan.FromSeconds(1);

    private readonly SortedMapBuilder<ServiceTask> _tasks =
        context.State.TasksOf(service).ToBuilder();

    /// <summary>Keys of tasks that a step has made, changed or taken away: all else is as it was stored.</summary>
    private readonly SortedSet<string> _touched = new(StringComparer.Ordinal);

    private readonly HashSet<TaskId> _standby = [];
    private ImmutableArray<ServiceTask>? _copy;
    private ImmutableArray<ServiceTask>? _wanted;
    private HashSet<TaskSlot>? _done;
    private DateTimeOffset? _wakeAt;
    private AvailabilityGate? _gate;

    private string? _waitsFor;
    private bool _knowsWaitsFor;

    public StateSnapshot State => context.State;

    /// <summary>What keeps the service's tasks from starting though they are prepared; null for nothing.</summary>
    public string? WaitsFor
    {
        get
        {
            if (!_knowsWaitsFor)
                (_knowsWaitsFor, _waitsFor) = (true, context.State.Level >= Formats.Lifecycle
                    && context.State.Service(service) is { } owner
                    ? StartGate.ReasonToWait(context.State, owner)
                    : null);
            return _waitsFor;
        }
    }

    /// <summary>See <see cref="OrderedStart"/>.</summary>
    public bool IsOrdered { get; } =
        context.State.Service(service) is { } stored && IdentityOptions.Ordered.Of(stored.Spec);

    public DateTimeOffset Now => context.Now;

    /// <summary>A copy: a step may change the plan while it reads.</summary>
    public ImmutableArray<ServiceTask> Tasks => _copy ??= [.. _tasks.Values];

    /// <summary>Tasks that managers still want: not told to stop, and not on standby.</summary>
    public ImmutableArray<ServiceTask> Wanted =>
        _wanted ??= [.. Tasks.Where(task => task.Desired <= TaskState.Complete && !IsOnStandby(task))];

    /// <summary>
    /// Slots of a job that are done, also those whose task completed when it was told to stop already.
    /// </summary>
    public IReadOnlySet<TaskSlot> Done => _done ??= Tasks
        .Where(task => task is { Run: > 0, Desired: < TaskState.Remove, Status.State: TaskState.Complete })
        .Select(task => task.Place).ToHashSet();

    public ServiceTask? Find(TaskId id) => _tasks.GetValueOrDefault(id.Value);

    /// <summary>Hides the task from <see cref="Wanted"/> without changing it; see <see cref="Failover"/>.</summary>
    public void PutOnStandby(ServiceTask task)
    {
        _standby.Add(task.Id);
        _wanted = null;
    }

    public bool IsOnStandby(ServiceTask task) => _standby.Contains(task.Id);

    /// <summary>Raises the task's version, so that the store accepts the decision only once.</summary>
    public void Rewrite(ServiceTask task) => Touch(task.Key);

    /// <summary>Tasks that must be unchanged for the admitted stops to hold.</summary>
    public IEnumerable<Change> Conditions() =>
        _gate?.Conditions().Where(condition => !_touched.Contains(condition.Key)) ?? [];

    /// <summary>A gate that knows of the tasks that the plan has stopped so far.</summary>
    public AvailabilityGate NewGate()
    {
        var gate = new AvailabilityGate(State);
        gate.CountAsStopped(_touched.Select(key => _tasks.GetValueOrDefault(key)).OfType<ServiceTask>()
            .Where(task => task.Desired > TaskState.Complete));
        return gate;
    }

    /// <summary>Whether the task may be stopped voluntarily. If so, it counts as stopped.</summary>
    /// <param name="gate">by default the plan's own, whose conditions are part of the decision</param>
    public bool Admits(ServiceTask task, StopPurpose purpose, AvailabilityGate? gate = null)
    {
        if (WaitsForRestore(task))
            return false;
        gate ??= _gate ??= NewGate();
        if (gate.Admit([task], purpose) is null)
            return true;
        if (gate.SpansServices || State.SharersOf(task.Id).Count > 0)
            WakeAt(Now + BudgetPoll);
        return false;
    }

    /// <summary>Whether the task must keep running to restore a dump. If so, the decision is retried soon.</summary>
    public bool WaitsForRestore(ServiceTask task)
    {
        if (VolumeHolds.RestoredBy(State, task) is null)
            return false;
        WakeAt(Now + BudgetPoll);
        return true;
    }

    /// <summary>Stops a task that could keep running, unless its service cannot spare it now.</summary>
    public bool TryStop(ServiceTask task, StopPurpose purpose)
    {
        if (!Admits(task, purpose))
            return false;
        Desire(task, TaskState.Shutdown);
        return true;
    }

    public void Desire(ServiceTask task, TaskState desired)
    {
        if (_tasks[task.Key].Desired < desired)
            Put(_tasks[task.Key] with { Desired = desired });
    }

    /// <summary>Lets a held task start.</summary>
    /// <param name="after">the task whose end the node must wait for; null for none</param>
    public void Release(ServiceTask task, ServiceTask? after)
    {
        if (after is null)
            Desire(task, task.Goal);
        else if (task.StartsAfter is null)
            Put(_tasks[task.Key] with { StartsAfter = after.Id });
    }

    /// <summary>It is to stop though nothing is wrong with it: people find the reason at the task.</summary>
    public void Dismiss(ServiceTask task, string reason)
    {
        if (task.Status.State.IsTerminal())
            Desire(task, TaskState.Shutdown);
        else if (task.Desired < TaskState.Shutdown)
            Put(_tasks[task.Key].Evicted(new Eviction { Reason = reason, At = Now }) with
            {
                Desired = TaskState.Shutdown,
            });
    }

    /// <summary>It need not leave its node any more.</summary>
    public void Keep(ServiceTask task, DateTimeOffset until) =>
        Put(_tasks[task.Key] with { Eviction = null, StaysUntil = until });

    public void Observe(ServiceTask task, TaskState state, string message) =>
        Put(_tasks[task.Key] with
        {
            Status = _tasks[task.Key].Status with { State = state, Message = message, Error = "", Timestamp = Now },
        });

    public void Delete(ServiceTask task)
    {
        _tasks.Remove(task.Key);
        Touch(task.Key);
    }

    /// <param name="revision">whose template it runs</param>
    /// <param name="restart">null for a task that replaces none</param>
    public void Create(TaskSlot slot, ulong revision, RestartRecord? restart)
    {
        if (IsOrdered && restart is not null && State.Task(restart.Replaces) is { } replaced)
            restart = restart with
            {
                IsFirstStart = OrderedStart.AwaitsTurn(replaced) || replaced.Desired == TaskState.Remove,
            };
        // A task that was never placed passes on the resources that were retained for it.
        if (restart is not null && State.Task(restart.Replaces) is { } waiting
            && RetainedResources.PredecessorOf(State, waiting) is { } stopped)
            restart = restart with { Replaces = stopped.Id };
        var task = new ServiceTask
        {
            Id = new TaskId(context.Ids.Next()),
            Meta = ObjectMeta.New(Now),
            ServiceId = service,
            Run = slot.Run,
            Slot = slot.Number,
            OnlyNode = slot.Node,
            Revision = revision,
            Status = new TaskStatus { State = TaskState.Pending, Timestamp = Now, Message = "pending task scheduling" },
            Restart = restart,
        };
        // An exclusive task or a writer may have a predecessor to wait for: RollingUpdate.Promote decides.
        var isFree = restart is null && WaitsFor is null && !IsOrdered
            && !(State.Revision(service, revision) is { Spec: var spec } && (Exclusiveness.IsOnePerSlot(spec)
                || WritableMounts.NeedSingleWriter(spec.Template, null)));
        Put(task with { Desired = isFree ? task.Goal : TaskState.Ready });
    }

    /// <summary>Asks to look again at this moment.</summary>
    public void WakeAt(DateTimeOffset at)
    {
        if (_wakeAt is null || at < _wakeAt)
            _wakeAt = at;
    }

    public Decision ToDecision()
    {
        var before = context.State.TasksOf(service);
        var changes = ImmutableArray.CreateBuilder<Change>();
        foreach (var key in _touched)
            if (before.TryGetValue(key, out var gone) && !_tasks.ContainsKey(key))
                changes.Add(Change.Delete(gone));
        // The changes of one slot are neighbours: they may be written in parts.
        foreach (var task in _touched.Select(key => _tasks.GetValueOrDefault(key)).OfType<ServiceTask>()
            .OrderBy(task => task.Run).ThenBy(task => task.Slot)
            .ThenBy(task => task.OnlyNode?.Value, StringComparer.Ordinal))
            changes.Add(before.ContainsKey(task.Key)
                ? Change.Update(task with { Meta = task.Meta.Touched(Now) })
                : Change.Create(task));
        return new Decision(changes.ToImmutable(), _wakeAt);
    }

    private void Put(ServiceTask task)
    {
        _tasks[task.Key] = task;
        if (task.Desired > TaskState.Complete)
            _gate?.CountAsStopped([task]);
        Touch(task.Key);
    }

    private void Touch(string key)
    {
        _touched.Add(key);
        (_copy, _wanted, _done) = (null, null, null);
    }
}
