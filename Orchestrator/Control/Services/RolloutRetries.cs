using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>A Kubernetes workload's update retries a failed pod (task) until its deadline, and updates no other slot
/// (replica) meanwhile. Retries inherit the first failure's <see cref="RestartRecord.UpdateFailedAt"/>.</summary>
/// <param name="startedAt">the start of the update</param>
/// <param name="minReadyTime">how long a pod must be ready to count as stable, like <c>minReadySeconds</c></param>
internal sealed class RolloutRetries(TaskPlan plan, Service service, DateTimeOffset startedAt, TimeSpan minReadyTime)
{
    private bool? _isRetrying;
    private bool? _hasStablePod;

    /// <summary>A slot has failed and has not recovered yet.</summary>
    public bool IsRetrying =>
        _isRetrying ??= plan.Active.Any(task => FirstFailure(task) is not null && !IsStable(task));

    private bool HasStablePod => _hasStablePod ??= plan.Active.Any(task => IsUpdated(task) && IsStable(task));

    /// <summary>Not with canaries or another failure policy: there the user has chosen how to treat failures.</summary>
    public static bool AppliesTo(Service service) => WorkloadUpdates.AppliesTo(service.Spec)
        && service.UpdateStatus is { State: UpdateState.Updating, Canary: 0 }
        && service.Spec.Update is null or { FailureAction: null or FailureAction.Pause, MaxFailureRatio: 0 };

    /// <summary>A retry, or any new pod while none is stable, must be stable before it replaces an old pod.</summary>
    public bool MustStabilize(ServiceTask task) =>
        IsUpdated(task) && (FirstFailure(task) is not null || !HasStablePod) && !IsStable(task);

    /// <returns>null if no pod of the update has failed in the task's slot</returns>
    public DateTimeOffset? FirstFailure(ServiceTask task)
    {
        if (!IsUpdated(task))
            return null;
        if (task.Restart?.UpdateFailedAt is { } earlier && earlier >= startedAt)
            return earlier;
        // A pod that restarts in place has no end time, so its start within this update is used instead.
        if (task.Status.Restarts > 0)
        {
            var started = task.RunningSince ?? task.Meta.CreatedAt;
            return started > startedAt ? started : startedAt;
        }
        return TaskEnds.HasFailed(task) || task.Status.State == TaskState.Complete ? task.Meta.UpdatedAt : null;
    }

    /// <summary>The slot has used up its retries without getting a ready pod.</summary>
    public bool IsExhausted(ServiceTask task, DateTimeOffset firstFailure) =>
        task is { Status.IsServing: false, Suspension: null } && (Restarts.IsFinal(plan.State, task)
            || plan.IsDue(firstFailure + ServiceOptions.UpdateDeadline.Of(service.Spec)));

    private bool IsUpdated(ServiceTask task) => task.Revision == service.TemplateRevision;

    private bool IsStable(ServiceTask task)
    {
        var since = task.Status.Restarts > 0 ? task.Meta.UpdatedAt : task.RunningSince ?? task.Meta.UpdatedAt;
        return task.Status.IsServing && plan.IsDue(since + minReadyTime);
    }
}
