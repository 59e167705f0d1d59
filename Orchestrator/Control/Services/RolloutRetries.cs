namespace Orchestrator.Control.Services;

/// <summary>During the update of a Kubernetes workload, retries a failed task until the update's deadline. No other
/// replica (slot) is updated meanwhile. Each retry inherits <see cref="RestartRecord.UpdateFailedAt"/>.</summary>
/// <param name="minReadyTime">how long a task must be ready to count as stable, like <c>minReadySeconds</c></param>
internal sealed class RolloutRetries(TaskPlan plan, Service service, DateTimeOffset updateStart, TimeSpan minReadyTime)
{
    private bool? _isRetrying;
    private bool? _hasStableTask;

    public bool IsRetrying =>
        _isRetrying ??= plan.Active.Any(task => FirstFailure(task) is not null && !IsStable(task));

    private bool HasStableTask => _hasStableTask ??= plan.Active.Any(task => IsUpdated(task) && IsStable(task));

    /// <summary>False if the user has configured canaries or a failure policy, which then handle failures.</summary>
    public static bool AppliesTo(Service service) => WorkloadUpdates.AppliesTo(service.Spec)
        && service.UpdateStatus is { State: UpdateState.Updating, Canary: 0 }
        && service.Spec.Update is null or { FailureAction: null or FailureAction.Pause, MaxFailureRatio: 0 };

    /// <summary>Whether the new task must become stable before it replaces an old one. This is required if its slot has
    /// failed during the update, or if no updated task is stable yet.</summary>
    public bool MustStabilize(ServiceTask task) =>
        IsUpdated(task) && (FirstFailure(task) is not null || !HasStableTask) && !IsStable(task);

    /// <returns>null if no updated task has failed in this task's slot</returns>
    public DateTimeOffset? FirstFailure(ServiceTask task)
    {
        if (!IsUpdated(task))
            return null;
        if (task.Restart?.UpdateFailedAt is { } earlier && earlier >= updateStart)
            return earlier;
        // A task that restarts in place has no end time, so its start within this update is used instead.
        if (task.Status.Restarts > 0)
        {
            var started = task.RunningSince ?? task.Meta.CreatedAt;
            return started > updateStart ? started : updateStart;
        }
        return TaskExits.HasFailed(task) || task.Status.State == TaskState.Complete ? task.Meta.UpdatedAt : null;
    }

    /// <summary>The task is neither ready nor suspended, and has no restarts left or is past the deadline.</summary>
    public bool IsExhausted(ServiceTask task, DateTimeOffset firstFailure) =>
        task is { Status.IsServing: false, Suspension: null } && (Restarts.IsFinal(plan.State, task)
            || plan.IsObserved(task, firstFailure + ServiceOptions.UpdateDeadline.Of(service.Spec)));

    private bool IsUpdated(ServiceTask task) => task.Revision == service.TemplateRevision;

    private bool IsStable(ServiceTask task)
    {
        var since = task.Status.Restarts > 0 ? task.Meta.UpdatedAt : task.RunningSince ?? task.Meta.UpdatedAt;
        return task.Status.IsServing && plan.IsObserved(task, since + minReadyTime);
    }
}
