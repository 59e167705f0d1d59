using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Stacks;

/// <summary>Records a deployment whose client sends its changes one by one, instead of in one transaction. The revision
/// is unfinished from <see cref="Begin"/> to <see cref="Finish"/>, and only then gets its snapshot. Pure.</summary>
/// <remarks>A revision's <c>RollbackTo</c> is the target of <c>stack rollback</c>, and null for a deployment.</remarks>
/// <param name="state">the view of the stack's namespace</param>
public sealed class StepwiseRevisions(StateSnapshot state, string stack)
{
    private readonly StackRevisions _stored = new(state, stack);

    /// <summary>Adds an unfinished revision, or resumes an interrupted one. A deployment resumes any deployment, and a
    /// rollback resumes only a rollback to the same target.</summary>
    /// <param name="request">the new revision, without its number and objects</param>
    public IEnumerable<Change> Begin(StackRevision request)
    {
        if (_stored.Unfinished is { } unfinished && unfinished.RollbackTo == request.RollbackTo)
            return [];
        var history = HistoryUpToNow(request.Meta.CreatedAt);
        var added = request with { Number = StackRevisions.NumberAfter(history), IsUnfinished = true };
        return _stored.ChangesToStore([.. history, added]);
    }

    /// <summary>Ends the unfinished revision after the client's last change. If the stack's objects have changed, the
    /// revision is stored. Otherwise it is dropped, and a retry of the last revision updates that one.</summary>
    public IEnumerable<Change> Finish(StackRevision request)
    {
        // A rollback has nothing to finish if another command has begun meanwhile, which ended the rollback's revision.
        if (request.RollbackTo is not null && _stored.Unfinished?.RollbackTo != request.RollbackTo)
            return [];
        var history = _stored.Finished.ToList();
        var finishing = _stored.Unfinished ?? request with { Number = StackRevisions.NumberAfter(history) };
        var snapshot = _stored.Snapshot(finishing);
        var last = history.LastOrDefault();
        if (!StackRevisions.HaveSameObjects(last ?? new() { Stack = stack }, snapshot))
            history.Add(WithDeployment(snapshot));
        else if (last is not null && IsRetry(last, snapshot))
            history[^1] = WithDeployment(last with { HasFailed = false, Services = snapshot.Services });
        return _stored.ChangesToStore(history);

        // A Deployment tracks the revision's rollout. Managers of version 0.4 cannot store one.
        StackRevision WithDeployment(StackRevision revision) => state.Format < Formats.Version05
            ? revision
            : DeploymentLifecycle.WithDeployment(
                revision, history.FindAll(other => other.Number < revision.Number), request.Meta.CreatedAt);
    }

    /// <summary>The finished revisions, and one more if the stack has changed since the last of them. That one is the
    /// unfinished revision, which ends here. If there is none, a command such as <c>service update</c> made the
    /// changes, and an "external" revision records them.</summary>
    internal List<StackRevision> HistoryUpToNow(DateTimeOffset now)
    {
        var history = _stored.FinishedWithFailureMarked(now);
        if (!_stored.HasUnrecordedChanges())
            return history;
        var current = _stored.Unfinished is null ? _stored.ExternalSnapshot(now) : _stored.Snapshot(_stored.Unfinished);
        var wasInterrupted = _stored.Unfinished is { RollbackTo: null }; // its client never finished the deployment
        // No Deployment tracks this revision, so a failure is inferred from its services, as for those of version 0.4.
        var hasFailed = wasInterrupted || _stored.Legacy.HasFailedUpdate(current);
        return [.. history, hasFailed ? current with { HasFailed = true } : current];
    }

    /// <summary>For two revisions with equal objects: the first never became ready, and one of its services was updated
    /// again. Such an update raises the service's own revision number, although the spec stays the same.</summary>
    private static bool IsRetry(StackRevision last, StackRevision current) => last.Deployment is not { WasReady: true }
        && last.Services.Zip(current.Services).Any(pair => pair.First.Revision != pair.Second.Revision);
}
