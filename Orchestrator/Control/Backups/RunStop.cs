using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>The phase Stopping of a backup or restore (a run): requests the stop of the volume's tasks, and waits until
/// they have stopped. A backup then saves the volume, and a restore switches it to the restored data. Pure.</summary>
/// <remarks>The runs for all volumes of the same tasks are the members of a consistency group, and share one stop. A
/// copy is the Docker volume on one node. The lock of each copy records that its tasks must stay stopped.</remarks>
internal sealed class RunStop(StateSnapshot state, BackupRun run, RunChangeSet changes, DateTimeOffset now)
{
    private BackupRun[] Members => changes.Runs;

    /// <returns>an error if a node has resumed the tasks before all snapshots were taken; otherwise null</returns>
    public string? BrokenLockError()
    {
        var needsStoppedTasks = run is { IsRestore: false, Phase: BackupPhase.Stopping or BackupPhase.Saving }
            && Members.Any(member => member.Snapshot.Length == 0);
        var locks = Members.SelectMany(changes.ActiveCopies).Select(copy => copy.Lock);
        return needsStoppedTasks && locks.Any(item => item is { IsBroken: true }) ? Suspensions.ResumedError : null;
    }

    /// <summary>All members must have reached the phase Stopping.</summary>
    public ImmutableArray<Change> Advance()
    {
        if (Members.Select(changes.CopyProblemOf).FirstOrDefault(problem => problem is not null) is { } error)
            return changes.Fail(error);
        if (changes.LockConflictOf(Members) is { } reason)
            return changes.Wait(reason);
        var copies = changes.ActiveCopiesOfGroup;
        var isStopRequested = copies.All(copy => copy.Lock is { StopsTasks: true });
        if (!isStopRequested)
            return RequestStop(copies);
        return run.IsRestore
            ? new RestoreTransitions(state, run, changes, now).CutOverWhenStopped(copies)
            : SaveWhenStopped(copies);
    }

    private ImmutableArray<Change> RequestStop(Volume[] copies)
    {
        // Only a backup also waits for a migration that is a client of the database: damaged data may have hung it.
        var reachable = Array.FindAll(copies, changes.IsReachable);
        var job = run.IsRestore ? VolumeLocks.JobUsing(state, reachable) : VolumeLocks.JobNeeding(state, reachable);
        if (job is not null)
            return changes.Wait($"the job {state.NameOf(job)} is using the volume");
        var volumeLock = RunChangeSet.LockOf(run);
        if (!run.IsRestore)
            volumeLock = volumeLock with { MaxDowntime = Members.Min(member => member.Settings.MaxDowntime) };
        var cause = run.IsRestore ? StopCause.Restore : StopCause.VolumeCopy;
        var stop = VolumeLocks.Stop(state, changes.Volumes, copies, volumeLock, cause, now);
        if (stop.Waiting is { } reason)
            return changes.Wait(reason);
        if (IsBackupGroupIncomplete())
            return Requeue();
        var stopped = Members.Select(member => Change.Update(member with { StoppedAt = now, Waiting = "" }));
        return [.. stopped, .. changes.Volumes.Changes, .. stop.Changes];
    }

    private ImmutableArray<Change> SaveWhenStopped(Volume[] copies)
    {
        if (!copies.All(copy => VolumeLocks.AreUsersStopped(state, copy)))
            return [];
        if (IsBackupGroupIncomplete())
            return Requeue();
        var killed = copies.SelectMany(copy => VolumeLocks.UsersOf(state, copy))
            .FirstOrDefault(task => task.Status.Suspension is { WasKilled: true });
        var warning = killed is not null && !WriterClaims.Of(state, killed).IsEmpty
            ? $"task {state.NameOf(killed)} was killed before it had shut down, and may have lost data: raise its "
                + "--stop-grace-period"
            : "";
        return changes.Advance(Members.Select(member => member.WithWarning(warning)));
    }

    /// <summary>Whether the tasks have begun to use another volume since the backup's group was formed.</summary>
    private bool IsBackupGroupIncomplete()
    {
        if (run.IsRestore)
            return false;
        var siblings = new VolumeSiblings(state, run.Namespace).BackedUpWith(changes.ActiveCopies(run)[0]);
        return siblings.Except(Members.Select(member => member.Volume)).Any();
    }

    private ImmutableArray<Change> Requeue() => changes.ReleaseAndEnter(
        BackupPhase.Queued, Members.Select(member => member with { Group = "", StoppedAt = null, Warning = "" }));
}
