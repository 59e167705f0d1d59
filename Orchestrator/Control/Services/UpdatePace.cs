namespace Orchestrator.Control.Services;

/// <summary>Decides how long an updated slot (replica) counts against the update's parallelism, and so how fast the
/// update proceeds. <c>plan.IsDue</c> tests whether a time has come, and otherwise requeues the service.</summary>
/// <remarks>A slot counts until its new task serves, and then during each of these waits that applies:
/// - The monitor period, for a Kubernetes workload: see <see cref="MustStabilize"/>.
/// - The min-ready period of a service with a gateway domain, except in the first batch of slots. The old tasks run as
///   fallbacks until a new task has served for that period. <c>update.Fallbacks</c> is null at all other times.
/// - The update delay, or <see cref="MinRunTime"/> if that is longer and still needed.</remarks>
internal sealed class UpdatePace(TaskPlan plan, Service service, UpdateContext update, SlotFailures failures)
{
    /// <summary>How long the first new task must run before more slots are updated, so that a version that crashes on
    /// start replaces only a few tasks. While there are fallbacks, the min-ready period has this purpose.</summary>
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
            return true; // too many slots would run both an old and a new task
        return IsInUpdateDelay(task);
    }

    /// <summary>Whether the new task may still turn out to be broken, so its old task should keep serving.</summary>
    public bool IsUnproven(ServiceTask task)
    {
        if (update.Fallbacks is not null || MustStabilize(task)) // with fallbacks, no new task is proven yet
            return true;
        // A Kubernetes manifest's minReadySeconds is stored as the update delay. It is not the min-ready period.
        var hasMinReadySeconds = update.Policy.Delay > TimeSpan.Zero && WorkloadUpdates.AppliesTo(service.Spec);
        return hasMinReadySeconds && (!task.Status.IsServing || IsInUpdateDelay(task));
    }

    /// <summary>Whether the task waits for lower slots, as in a StatefulSet. The update must not wait for it.</summary>
    public bool AwaitsOrderedStart(ServiceTask task) => plan.IsOrdered && OrderedStart.AwaitsTurn(task);

    /// <summary>The update of a Kubernetes workload retries failed tasks instead of pausing. A new task must then first
    /// serve for the whole monitor period, if its slot has failed before, or if no new task has done so yet.</summary>
    private bool MustStabilize(ServiceTask task) => update.Retries is { } retries && retries.MustStabilize(task);

    /// <summary>Whether the task has run for less than the delay. A task that was created before the update started or
    /// was resumed has no delay.</summary>
    private bool IsInUpdateDelay(ServiceTask task)
    {
        var usesMinRunTime = update.Policy.Delay < MinRunTime && update.Fallbacks is null && NeedsMinRunTime;
        var delay = usesMinRunTime ? MinRunTime : update.Policy.Delay;
        return update.IsCreatedSinceStart(task) && task.RunningSince is { } start && !plan.IsDue(start + delay);
    }

    private bool IsNewAndPastMinRunTime(ServiceTask task) => update.IsCreatedSinceStart(task)
        && update.HasNewRevision(task) && task.Status.IsServing && task.RunningSince + MinRunTime <= plan.Now;
}
