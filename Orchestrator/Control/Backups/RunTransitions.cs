namespace Orchestrator.Control.Backups;

/// <summary>Applies the result of a restic command to a <see cref="BackupRun"/>, which backs up or restores one volume.
/// Handles retries and errors here, and a success in <see cref="BackupTransitions"/> or
/// <see cref="RestoreTransitions"/>. Pure; one instance per decision.</summary>
/// <remarks>Volumes that the same tasks use form a consistency group, with one run per volume.</remarks>
public sealed class RunTransitions(StateSnapshot state, BackupRun run, DateTimeOffset now)
{
    private readonly RunChangeSet _changes = new(state, run, now);

    /// <returns>why the node cannot run restic; null if it can</returns>
    public static string? NodeProblemOf(Node? node, string hostname) => node switch
    {
        null => $"node {hostname} was removed",
        { IsDown: true } => $"node {hostname} is down",
        { IsOutdated: true } => $"node {hostname} {node.OutdatedReason}",
        _ => null,
    };

    public static string MultipleCopiesError(string volume) =>
        $"volume {volume} has a separate copy on several nodes, and "
        + $"backups need one copy for each name: name it {volume}-{BackupPolicy.SlotTemplate}";

    /// <summary>Advances the run after the restic command of its current phase has ended.</summary>
    /// <param name="listings">the result for each volume, from <see cref="StepPlan"/></param>
    public ImmutableArray<Change> AfterStep(ResticResult result, IReadOnlyList<VolumeSnapshots> listings)
    {
        if (run.Replica is not null && new ReplicaRun(state, run).Retry(result) is { } retry) // a replica's dump failed
            return _changes.Enter(retry.Phase, [retry]);
        // IsEmptied means that the backup found the volume wiped, and took no snapshot.
        if (result.IsEmptied && _changes.ActiveCopies(run) is [var wiped] && RunChangeSet.IsLockedBy(wiped, run))
            return new BackupTransitions(state, run, _changes).RetryAfterWipe(wiped, result.Error);
        var updated = WithMessagesOf(result);
        if (run.Phase == BackupPhase.Saving)
            updated = updated with { Snapshot = result.Snapshot };
        // The safety dump has failed, so nothing was loaded. That is a rejection, like a failure in the preparation.
        if (run.Phase == BackupPhase.Importing && listings is [{ Result.Error.Length: > 0 }])
            return new RunChangeSet(state, run with { Phase = BackupPhase.Preparing }, now).Fail(result.Error);
        if (result.Error.Length > 0)
            return AfterError(updated, result.Error);
        return run.IsRestore
            ? new RestoreTransitions(state, run, _changes, now).AfterSuccess(updated, result, listings)
            : new BackupTransitions(state, run, _changes).AfterSuccess(updated, result, listings);
    }

    /// <summary>Stores <see cref="StepCall.MessagesToStore"/>.</summary>
    public ImmutableArray<Change> BeforeCall(ResticResult messages) => [Change.Update(WithMessagesOf(messages))];

    private BackupRun WithMessagesOf(ResticResult result) =>
        run.WithWarning(result.Warning) with { Note = result.Note.Length > 0 ? result.Note : run.Note };

    private ImmutableArray<Change> AfterError(BackupRun updated, string error)
    {
        if (run is { IsRestore: true, Phase: BackupPhase.Preparing })
            return _changes.ReleaseAndEnter(BackupPhase.Failed,
                _changes.Runs.Select(member => member with { Error = error, IsRepositoryUnreadable = true }));
        if (run.Phase is BackupPhase.Preparing or BackupPhase.Pruning)
            return _changes.Fail(error);
        var failed = updated.WithWarning(ReadOnlyLoads.AdviceFor(run))
            with { Error = RunGroups.ErrorOf(run, error) };
        // The other runs' restic commands may still be running, so the planner ends the group later.
        if (_changes.Runs.Length > 1)
            return [Change.Update(failed)];
        return _changes.ReleaseAndEnter(BackupPhase.Failed, [failed]);
    }
}
