namespace Orchestrator.Control.Stacks;

/// <summary>Records a command (<c>stack deploy</c> or <c>stack rollback</c>) in the stack's history, if the client
/// sends its changes one by one instead of in one transaction. Pure: the methods return the writes to commit.</summary>
/// <remarks>The client calls <see cref="Begin"/>, sends its changes, and calls <see cref="Finish"/>. In between, the
/// stack's newest revision is unfinished: it has no snapshot of the stack's objects yet. If the client is interrupted,
/// that revision stays unfinished until the next command.</remarks>
/// <param name="state">the view of the stack's namespace</param>
public sealed class StepwiseRevisions(StateSnapshot state, string stack)
{
    private readonly StackRevisions _stored = new(state, stack);

    /// <summary>Adds an unfinished revision, unless the command continues an interrupted one.</summary>
    /// <param name="request">the new revision, without its number and objects</param>
    public IEnumerable<Change> Begin(StackRevision request)
    {
        if (MatchesUnfinishedRevision(request))
            return [];
        var history = HistoryUpToNow(request.Meta.CreatedAt);
        var added = request with { Number = StackRevisions.NumberAfter(history), IsUnfinished = true };
        return _stored.ChangesToStore([.. history, added]);
    }

    /// <summary>Ends the unfinished revision in one of three ways:
    /// - The stack's objects differ from the last finished revision: the new revision is stored with its snapshot.
    /// - They are the same, but the command retried that revision's rollout: that revision gets a new rollout.
    /// - Otherwise the command has changed nothing, and leaves no revision.</summary>
    public IEnumerable<Change> Finish(StackRevision request)
    {
        if (IsRollback(request) && !MatchesUnfinishedRevision(request))
            return []; // another command has begun meanwhile, which ended this rollback's revision
        var history = _stored.Finished.ToList();
        // A deploy is recorded even if its unfinished revision is gone.
        var finishing = _stored.Unfinished ?? request with { Number = StackRevisions.NumberAfter(history) };
        var snapshot = _stored.Snapshot(finishing);
        var last = history.LastOrDefault();
        if (!StackRevisions.HaveSameObjects(last ?? new() { Stack = stack }, snapshot))
            history.Add(WithRollout(snapshot));
        else if (last is not null && RetriesRolloutOf(last, snapshot))
            history[^1] = WithRollout(last with { HasFailed = false, Services = snapshot.Services });
        return _stored.ChangesToStore(history);

        StackRevision WithRollout(StackRevision revision) => DeploymentLifecycle.WithDeployment(
            revision, history.FindAll(other => other.Number < revision.Number), request.Meta.CreatedAt);
    }

    /// <summary>The history on which a new command builds: the finished revisions, followed by a revision for any later
    /// changes. Those come from an interrupted command, or are external, as by <c>service update</c>.</summary>
    internal List<StackRevision> HistoryUpToNow(DateTimeOffset now)
    {
        var history = _stored.FinishedWithFailureMarked(now);
        if (!_stored.HasUnrecordedChanges())
            return history;
        var interrupted = _stored.Unfinished;
        var added = interrupted is null ? _stored.ExternalSnapshot(now) : _stored.Snapshot(interrupted);
        var isInterruptedDeploy = interrupted is not null && !IsRollback(interrupted);
        // An interrupted deploy always counts as failed. Otherwise the services decide, as nothing tracks this rollout.
        var hasFailed = isInterruptedDeploy || _stored.Untracked.HasFailedUpdate(added);
        return [.. history, hasFailed ? added with { HasFailed = true } : added];
    }

    /// <summary>A deploy matches any unfinished deploy, because neither has a rollback target. A rollback matches only
    /// an unfinished rollback to the same target.</summary>
    private bool MatchesUnfinishedRevision(StackRevision request) =>
        _stored.Unfinished is { } unfinished && unfinished.RollbackTo == request.RollbackTo;

    private static bool IsRollback(StackRevision revision) => revision.RollbackTo is not null;

    /// <summary>Whether the last revision never became ready, and the command has updated one of its services again, as
    /// when a user deploys the same file after a failure. The specs are equal, so only the service's own revision
    /// number, which every update raises, shows this.</summary>
    private static bool RetriesRolloutOf(StackRevision last, StackRevision snapshot) =>
        last.Deployment is not { WasReady: true }
        && last.Services.Zip(snapshot.Services).Any(pair => pair.First.Revision != pair.Second.Revision);
}
