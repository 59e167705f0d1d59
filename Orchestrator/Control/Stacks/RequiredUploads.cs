using Orchestrator.Control.Services;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Stacks;

/// <summary>Fails a deployment or rollback whose project files have not reached a volume, so that its tasks run other
/// files than the revision records. Only the volume's node knows this, and reports it with the task. Pure.</summary>
public static class RequiredUploads
{
    /// <summary>The value of <see cref="Deployment.UploadServices"/> for a revision that is about to be stored.
    /// </summary>
    /// <param name="requested">its deployment names the services that are to get files</param>
    public static ImmutableArray<string> ToStore(StateSnapshot state, StackRevision requested) =>
        [.. requested.Deployment!.UploadServices.Distinct()
            .Where(name => state.ServiceNamed(name)?.Spec.Template.HasUploads() == true)];

    public static bool AreMissing(StateSnapshot state, ServiceTask task) =>
        Restarts.DesiredOf(state, task) == TaskState.Running
        && (task.Status.HasUnappliedUploads || StoredMessages.HasUnappliedUploads(task.Status));

    internal static RolloutStatus? FailureOf(
        StateSnapshot state, StackRevision revision, IEnumerable<ServiceRollout> rollouts)
    {
        var notices = string.Join("; ", (
            from rollout in rollouts
            where revision.Deployment!.UploadServices.Contains(rollout.Service.Spec.Name)
            from task in rollout.UpToDateTasks
            where AreMissing(state, task)
            select $"{rollout.Service.Spec.Name}: {task.Status.Notice}").Distinct());
        var summary = UploadNames.Missing(isRollback: revision.RollbackTo is not null);
        return notices.Length == 0
            ? null
            : new(RolloutStage.Failed, $"{summary}: {notices}") { Hint = UploadNames.PopulateHint };
    }
}
