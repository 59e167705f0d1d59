namespace Orchestrator.Control.Services;

/// <summary>Decides how long an updated slot (replica) counts against the update's parallelism, and so how fast the
/// update proceeds. <c>plan.IsDue</c> tests whether a time has come, and otherwise requeues the service.</summary>
internal sealed class UpdatePace(TaskPlan plan, Service service, UpdateContext update, SlotFailures failures)
{
    /// <summary>How long the first new task must run before more slots are updated, so that a version that crashes on
    /// start replaces only a few tasks. With <see cref="FallbackTasks"/>, minReadySeconds applies instead.</summary>
    private static readonly TimeSpan MinRunTime = TimeSpan.FromSeconds(1);

    private bool? _needsMinRunTime;

    private bool NeedsMinRunTime => _needsMinRunTime ??= update.Status is { State: UpdateState.Updating }
        && update.MonitorPeriod >= MinRunTime && !plan.Active.Any(IsNewAndPastMinRunTime);

    /// <summary>Whether this is a new task that the update must wait for before it takes another slot.</summary>
    public bool IsUpdating(ServiceTask task)
    {
        if (!update.HasNewRevision(task))
            return false;
        if (failures.FailureAt(task) is not null || Restarts.IsFinal(plan.State, task) || AwaitsOrderedStart(task))
            return false; // waiting for this slot would not advance the update
        if (!task.Status.IsServing || MustStabilize(task))
            return true;
        if (update.Fallbacks is { } fallbacks && !fallbacks.AllowsNextSlot(task.SlotKey))
            return true;
        return IsInUpdateDelay(task);
    }

    /// <summary>Whether the new task may still turn out to be broken, so its old task should keep serving.</summary>
    public bool IsUnproven(ServiceTask task)
    {
        if (update.Fallbacks is not null || MustStabilize(task))
            return true;
        // A Kubernetes manifest's minReadySeconds is stored as the update's delay.
        var hasMinReadySeconds = update.Policy.Delay > TimeSpan.Zero && WorkloadUpdates.AppliesTo(service.Spec);
        return hasMinReadySeconds && (!task.Status.IsServing || IsInUpdateDelay(task));
    }

    /// <summary>Whether the task waits for lower slots, as in a StatefulSet. The update must not wait for it.</summary>
    public bool AwaitsOrderedStart(ServiceTask task) => plan.IsOrdered && OrderedStart.AwaitsTurn(task);

    private bool MustStabilize(ServiceTask task) => update.Retries is { } retries && retries.MustStabilize(task);

    private bool IsInUpdateDelay(ServiceTask task)
    {
        var usesMinRunTime = update.Policy.Delay < MinRunTime && update.Fallbacks is null && NeedsMinRunTime;
        var delay = usesMinRunTime ? MinRunTime : update.Policy.Delay;
        return update.IsCreatedSinceStart(task) && task.RunningSince is { } start && !plan.IsDue(start + delay);
    }

    private bool IsNewAndPastMinRunTime(ServiceTask task) => update.IsCreatedSinceStart(task)
        && update.HasNewRevision(task) && task.Status.IsServing && task.RunningSince + MinRunTime <= plan.Now;
}
