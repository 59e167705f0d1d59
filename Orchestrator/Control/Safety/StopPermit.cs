#pragma warning disable STOP001 // the only code that may set these properties of a task

namespace Orchestrator.Control.Safety;

/// <summary>
/// The only way to stop, evict or suspend a task. Like Kubernetes' Eviction API, it enforces disruption budgets. Each
/// cause has its own <see cref="StopRules"/>. Pure: the methods return the changed task for the caller to commit.
/// </summary>
public sealed class StopPermit
{
    private readonly StopCause _cause;
    private readonly DateTimeOffset _now;

    private StopPermit(StopCause cause, DateTimeOffset now) => (_cause, _now) = (cause, now);

    /// <summary>Counts the stops against the disruption budgets. The caller must propose
    /// <see cref="DisruptionCheck.Preconditions"/> in the same transaction as the stops.</summary>
    /// <param name="waiting">why the tasks may not stop now; null if a permit is returned</param>
    public static StopPermit? Request(
        DisruptionCheck budgets, IReadOnlyCollection<ServiceTask> tasks, StopCause cause, out string? waiting)
    {
        waiting = budgets.Admit(tasks, cause);
        return waiting is null ? new(cause, budgets.Now) : null;
    }

    public static StopPermit Unconditional(StopCause cause, DateTimeOffset now)
    {
        Invariant.Require(!StopRules.Of(cause).MayWait, $"a stop for {cause} passes the availability gate");
        return new(cause, now);
    }

    /// <param name="desired">Shutdown, or Remove to delete the task afterwards</param>
    public ServiceTask Stop(ServiceTask task, TaskState desired) =>
        task.Desired < desired ? task with { Desired = desired, Meta = task.Meta.Touched(_now) } : task;

    /// <summary>Marks the task as evicted. The service's reconciliation then stops and replaces it.</summary>
    /// <param name="preemptor">the waiting task that needs its resources</param>
    public ServiceTask Evict(ServiceTask task, string reason, TaskId? preemptor = null) => task with
    {
        Meta = task.Meta.Touched(_now),
        Eviction = new Eviction { Reason = reason, At = _now, Preemptor = preemptor, StoredCause = _cause },
    };

    /// <summary>Stops only the task's containers, during a backup, restore or move of its volumes.</summary>
    public ServiceTask Suspend(ServiceTask task, Suspension suspension) =>
        task with { Meta = task.Meta.Touched(_now), Suspension = suspension };

    // The methods below need no permit: they stop no task, or only one that has ended or was evicted.

    /// <summary>Marks the task for a move. The reconciliation requests the permit when the task has to stop.</summary>
    public static ServiceTask RequestMove(ServiceTask task, bool isDrain, string reason, DateTimeOffset now) =>
        task with
        {
            Meta = task.Meta.Touched(now),
            Eviction = new Eviction { Reason = reason, At = now, IsGraceful = true, IsDrain = isDrain },
        };

    public static ServiceTask CancelMove(ServiceTask task) => task with { Eviction = null };

    /// <summary>For a task that has ended, or that a permit has evicted.</summary>
    public static ServiceTask MarkShutdown(ServiceTask task)
    {
        Invariant.Require(task.Status.State.IsTerminal() || task.Eviction is { IsGraceful: false },
            "a live task needs a permit to stop");
        return task.Desired < TaskState.Shutdown ? task with { Desired = TaskState.Shutdown } : task;
    }

    /// <summary>A new task that its node prepares, but does not start yet.</summary>
    public static ServiceTask HoldAtReady(ServiceTask created)
    {
        Invariant.Require(created.Meta.Version == 0, "only a new task is held");
        return created with { Desired = TaskState.Ready };
    }

    public static ServiceTask Start(ServiceTask task) => task.Desired < task.TargetState
        ? task with { Desired = task.TargetState } : task; // Running, or Complete for a job

    public static ServiceTask ExtendSuspension(ServiceTask task, TimeSpan limit) =>
        task with { Suspension = task.Suspension! with { Limit = limit } };

    public static ServiceTask Resume(ServiceTask task, DateTimeOffset now) =>
        task with { Meta = task.Meta.Touched(now), Suspension = null };
}
