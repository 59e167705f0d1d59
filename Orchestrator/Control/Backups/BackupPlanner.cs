using Orchestrator.Control.Backups.RestoreTests;

namespace Orchestrator.Control.Backups;

/// <summary>Decides the state transitions of backups and restores that need no restic command: leaving the queue,
/// stopping tasks and timing out. A run is one volume's backup or restore. The runs for all volumes of the same tasks
/// are the members of a consistency group, which advances as a unit and is represented by its first run.</summary>
/// <remarks>Pure. <see cref="RunPhases"/> lists the phases.</remarks>
public static class BackupPlanner
{
    /// <summary>The timeout of each phase, including the wait in the queue.</summary>
    public static readonly TimeSpan PhaseTimeout = TimeSpan.FromHours(24);

    /// <summary>Whether a worker must run restic now. Only a group's first run acts for the whole group.</summary>
    public static bool NeedsWorker(BackupRun run) => run.Error.Length == 0 && run.Phase switch
    {
        BackupPhase.Preparing or BackupPhase.Pruning or BackupPhase.Switching => run.IsFirstInGroup,
        BackupPhase.Saving => run.Snapshot.Length == 0,
        _ => run.Operation() is not null,
    };

    /// <summary>Retries allow for agent restarts and leader changes. A dump's import is never retried.</summary>
    public static bool MayAttempt(BackupRun run) => run.Attempts < (run.Phase == BackupPhase.Importing ? 1 : 4);

    /// <summary>False while a restore needs the repository, because pruning would move the data that it reads. A
    /// restore takes no restic lock, so that it works on read-only storage. A restore test yields to a manual backup,
    /// and is repeated if it loses its data.</summary>
    public static bool MayPrune(StateSnapshot state, BackupRun run) =>
        (run.IsManual || !RestoreTestSchedule.IsReading(state, run.Settings.Repository))
        && !state.All(StoredKinds.BackupRuns).Values.Any(
            other => other.IsRestore && RunQueue.SharesRepository(run, other) && NeedsRepository(other));

    /// <summary>Advances one group. Restores go first, then volume backups, then cluster state backups.</summary>
    /// <param name="hasWorker">whether a worker is still running restic for the run with this ID</param>
    /// <returns>one transaction; empty if nothing can advance</returns>
    public static ImmutableArray<Change> Decide(StateSnapshot state, DateTimeOffset now, Func<string, bool> hasWorker)
    {
        var unfinished = state.All(StoredKinds.BackupRuns).Values.Where(run => !run.IsFinished)
            .OrderBy(run => !run.IsRestore).ThenBy(run => run.IsCluster).ThenBy(run => run.Meta.CreatedAt).ToArray();
        var queue = new RunQueue(unfinished);
        return unfinished.Where(run => run.IsFirstInGroup)
            .Select(run => AdvanceGroup(state, run, queue, now, hasWorker))
            .FirstOrDefault(changes => !changes.IsEmpty, []);
    }

    private static ImmutableArray<Change> AdvanceGroup(
        StateSnapshot state, BackupRun run, RunQueue queue, DateTimeOffset now, Func<string, bool> hasWorker)
    {
        var changes = new RunChangeSet(state, run, now);
        var stop = new RunStop(state, run, changes, now);
        var members = changes.Runs;
        // An error is first copied to all runs (below), which cancels their workers. The group fails once those exit.
        if (members.All(member => member.Error.Length > 0))
            return members.Any(member => hasWorker(member.Id)) ? [] : changes.Fail(run.Error);
        var error = Array.Find(members, member => member.Error.Length > 0)?.Error ?? changes.OutdatedNodeError()
            ?? RunTimeouts.ErrorOf(members, now) ?? stop.BrokenLockError() ?? queue.ReasonToCancel(run, members);
        if (error is not null)
            return [.. members.Select(member => Change.Update(member with { Error = error }))];
        if (queue.MustDelayStop(run, members))
            return [];
        if (members.All(member => member.Phase == BackupPhase.Stopping))
            return stop.Advance();
        return run.Phase switch
        {
            BackupPhase.Queued => new RunAdmission(state, run, changes, now).TryAdmit(queue),
            BackupPhase.Saving => new BackupTransitions(state, run, changes).EndSaving(),
            BackupPhase.Starting => new RestoreTransitions(state, run, changes, now).AwaitTask(),
            _ => [],
        };
    }

    /// <summary>A queued restore with a group has chosen its snapshots, and waits for the group's locks.</summary>
    private static bool NeedsRepository(BackupRun restore) =>
        restore.Phase == BackupPhase.Queued ? restore.Group.Length > 0 : restore.HasOperationsLeft();
}
