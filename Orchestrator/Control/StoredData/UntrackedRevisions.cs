using Orchestrator.Control.Services;

namespace Orchestrator.Control.StoredData;

/// <summary>Infers from its services whether a stack's newest revision has failed. This is needed for revisions that
/// were stored while a manager ran version 0.4: they have no <see cref="Deployment"/> record. Pure.</summary>
internal sealed class UntrackedRevisions(StateSnapshot state, IReadOnlyList<StackRevision> history)
{
    private static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

    /// <summary>Only the newest revision's outcome can be inferred, because the services still belong to it.</summary>
    public bool HasOpenOutcome(StackRevision revision) =>
        revision.Deployment is null && history is [.., var newest] && revision.Number == newest.Number;

    /// <returns>the same instance, unless the revision has failed and does not say so yet</returns>
    public StackRevision WithFailureMarked(StackRevision revision, DateTimeOffset now)
    {
        if (revision.HasFailed || !HasOpenOutcome(revision))
            return revision;
        var hasFailed = HasFailedUpdate(revision) || HasStuckUpdate(revision, now);
        return hasFailed ? revision with { HasFailed = true } : revision;
    }

    /// <summary>The services to check for failures. For a rollback, these are only the services that it changed,
    /// because a rollback leaves a failed job as it is.</summary>
    private IEnumerable<RecordedService> ServicesToCheck(StackRevision revision) =>
        revision.RollbackTo is not null && PreviousOf(revision) is { } previous
            ? revision.Services.ExceptBy(previous.Services.Select(NameAndRevision), NameAndRevision)
            : revision.Services;

    private static (string, ulong) NameAndRevision(RecordedService recorded) => (recorded.Spec.Name, recorded.Revision);

    public bool HasFailedUpdate(StackRevision revision) => ServicesToCheck(revision).Any(recorded =>
        WasRolledBack(recorded) || IsFailedAddition(revision, recorded) || IsFailedUpdate(recorded));

    /// <summary>Whether an update has started tasks, but none is ready. This does not wait for the update's deadline,
    /// because users abandon such a version much earlier.</summary>
    private bool HasStuckUpdate(StackRevision revision, DateTimeOffset now) => revision.Services.Any(recorded =>
    {
        if (state.ServiceNamed(recorded.Spec.Name) is not { UpdateStatus.State: UpdateState.Updating } service
            || service.Revision != recorded.Revision)
            return false;
        var tasks = state.TasksOf(service.Id).Values.Where(new UpToDate(state, service).Includes).ToList();
        return !tasks.Exists(task => task.Status.IsServing || task.Status.State == TaskState.Complete)
            && tasks.Exists(task => task.Status.State >= TaskState.Starting && now - task.Meta.CreatedAt > StuckAfter);
    });

    private StackRevision? PreviousOf(StackRevision next) => history.LastOrDefault(old => old.Number < next.Number);

    private bool IsFailedUpdate(RecordedService recorded) => state.ServiceNamed(recorded.Spec.Name) is { } service
        && service.Revision == recorded.Revision && UpdateGate.StatusOf(state, service) is { HasFailed: true };

    /// <summary>A newly added service has no update status, so its tasks show whether it has failed.</summary>
    private bool IsFailedAddition(StackRevision revision, RecordedService recorded)
    {
        if (state.ServiceNamed(recorded.Spec.Name) is not { UpdateStatus: null, Job: null } service)
            return false;
        var tasks = state.TasksOf(service.Id).Values;
        return tasks.Any(TaskExits.HasFailed)
            && PreviousOf(revision)?.Services.All(other => other.Spec.Name != recorded.Spec.Name) == true
            && !tasks.Any(task => task.Status.State is TaskState.Running or TaskState.Complete or TaskState.Shutdown);
    }

    /// <summary>Detects a rollback, which increments the service's revision and clears its previous revision.</summary>
    public bool WasRolledBack(RecordedService recorded) =>
        state.ServiceNamed(recorded.Spec.Name) is { PreviousRevision: null } service
        && service.Revision == recorded.Revision + 1;
}
