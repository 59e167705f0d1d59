using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Decides the state transitions of backups and restores that need no restic command: leaving the queue,
/// stopping tasks and timing out. A run is one volume's backup or restore. The runs for all volumes of the same tasks
/// form a consistency group, which advances as a unit and is represented by its first run. Pure.</summary>
/// <remarks><see cref="BackupTransitions"/> and <see cref="RestoreTransitions"/> list the phases in order.</remarks>
public static class BackupPlanner
{
    /// <summary>The maximum number of concurrent backups per namespace. Restores are not limited.</summary>
    public const int MaxActive = 4;

    /// <summary>The timeout of each phase, including the wait in the queue.</summary>
    public static readonly TimeSpan PhaseTimeout = TimeSpan.FromHours(24);

    /// <summary>How long to wait for a job that uses the volume to end, or for the disruption budget.</summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    /// <summary>Whether a worker must run restic now. Only a group's first run prepares and prunes.</summary>
    public static bool NeedsWorker(BackupRun run) => run.Error.Length == 0 && run.Phase switch
    {
        BackupPhase.Preparing or BackupPhase.Pruning => run.IsFirstInGroup,
        BackupPhase.Saving => run.Snapshot.Length == 0,
        BackupPhase.Precopying or BackupPhase.Restoring or BackupPhase.Importing => true,
        BackupPhase.Queued or BackupPhase.Stopping or BackupPhase.Starting => false,
        BackupPhase.Succeeded or BackupPhase.Failed => false,
    };

    /// <summary>Retries allow for agent restarts and leader changes. A dump's import is never retried.</summary>
    public static bool MayAttempt(BackupRun run) => run.Attempts < (run.Phase == BackupPhase.Importing ? 1 : 4);

    /// <summary>False while a restore needs the repository, because pruning would move the data that it reads. A
    /// restore takes no restic lock, so that it works on read-only storage.</summary>
    public static bool MayPrune(StateSnapshot state, BackupRun run) => !state.All(StoredKinds.BackupRuns).Values.Any(
        other => other.IsRestore && SharesRepository(run, other) && NeedsRepository(other));

    /// <summary>Advances one group. Restores go first, then volume backups, then cluster state backups.</summary>
    /// <param name="hasWorker">whether a worker is still running restic for the run with this ID</param>
    /// <returns>one transaction; empty if nothing can advance</returns>
    public static ImmutableArray<Change> Decide(StateSnapshot state, DateTimeOffset now, Func<string, bool> hasWorker)
    {
        var active = state.All(StoredKinds.BackupRuns).Values.Where(run => !run.IsFinished)
            .OrderBy(run => !run.IsRestore).ThenBy(run => run.IsCluster).ThenBy(run => run.Meta.CreatedAt).ToArray();
        var started = Array.FindAll(active, run => run.Phase != BackupPhase.Queued);
        var restoringVolumes = active.Where(run => run.IsRestore).Select(run => run.TargetKey).ToHashSet();
        return active.Where(run => run.IsFirstInGroup)
            .Select(run => AdvanceGroup(state, run, started, restoringVolumes, now, hasWorker))
            .FirstOrDefault(changes => !changes.IsEmpty, []);
    }

    private static ImmutableArray<Change> AdvanceGroup(
        StateSnapshot state, BackupRun run, BackupRun[] started, HashSet<string> restoringVolumes, DateTimeOffset now,
        Func<string, bool> hasWorker)
    {
        var transitions = new RunTransitions(state, run, now);
        var runs = transitions.Runs;
        // An error is first copied to all runs (below), which cancels their workers. The group fails once those exit.
        if (runs.All(member => member.Error.Length > 0))
            return runs.Any(member => hasWorker(member.Id)) ? [] : transitions.Fail(run.Error);
        if (ErrorOf(run, transitions, restoringVolumes, now) is { } error)
            return [.. runs.Select(member => Change.Update(member with { Error = error }))];
        // Keep the tasks running while another run uses the repository, whose pruning lock would add to their downtime.
        if (IsPostponedBackup(run) && runs.Any(member => IsRepositoryBusy(member, started)))
            return [];
        if (AreAllStopping(runs))
            return transitions.StopTasks();
        return run.Phase switch
        {
            BackupPhase.Starting => transitions.AwaitTask(),
            BackupPhase.Saving => transitions.EndSaving(),
            BackupPhase.Queued => TryAdmit(state, run, transitions, started, now),
            _ => [],
        };
    }

    /// <returns>why the group must fail; null if it can continue</returns>
    private static string? ErrorOf(
        BackupRun run, RunTransitions transitions, HashSet<string> restoringVolumes, DateTimeOffset now)
    {
        var runs = transitions.Runs;
        var error = Array.Find(runs, member => member.Error.Length > 0)?.Error ?? FirstTimeout(runs, now);
        if (error is not null)
            return error;
        if (transitions.WasResumedEarly)
            return Suspensions.ResumedError;
        var blocksRestore = IsPostponedBackup(run) && runs.Any(item => restoringVolumes.Contains(item.TargetKey));
        return blocksRestore ? "cancelled for a restore, while it waited to stop the tasks" : null;
    }

    /// <summary>A run in Stopping does not time out while other runs of its group still transfer data.</summary>
    private static string? FirstTimeout(BackupRun[] runs, DateTimeOffset now) => runs
        .Where(member => member.Phase != BackupPhase.Stopping || AreAllStopping(runs))
        .Select(member => TimeoutError(member, runs.Max(other => other.PhaseStartedAt), now))
        .FirstOrDefault(text => text is not null);

    private static bool AreAllStopping(BackupRun[] runs) => runs.All(member => member.Phase == BackupPhase.Stopping);

    private static ImmutableArray<Change> TryAdmit(
        StateSnapshot state, BackupRun run, RunTransitions transitions, BackupRun[] started, DateTimeOffset now)
    {
        // Forming a group is expensive, so it is skipped for a run that must stay queued anyway.
        var group = ReasonToStayQueued(run, started) is null ? RunGroups.Create(state, run, now) : transitions.Runs;
        var reason = BackupOrder.ReasonToWait(state, group)
            ?? group.Select(member => ReasonToStayQueued(member, started)).FirstOrDefault(text => text is not null);
        return reason is null ? transitions.Admit(group) : transitions.Wait(reason);
    }

    private static bool NeedsRepository(BackupRun restore) =>
        restore is { Phase: BackupPhase.Preparing or BackupPhase.Restoring or BackupPhase.Importing }
            or { Phase: BackupPhase.Queued, Group.Length: > 0 } // its snapshots are already chosen
            or { Phase: BackupPhase.Stopping or BackupPhase.Starting, LoadsIntoNewVolume: true };

    /// <summary>Whether the run may not stop its tasks yet, for the reason in <see cref="BackupRun.Waiting"/>. It must
    /// not block other runs, because it may be waiting for one of them to restore another replica.</summary>
    private static bool IsPostponed(BackupRun run) =>
        run is { Phase: BackupPhase.Stopping, StoppedAt: null, Waiting.Length: > 0 };

    private static bool IsPostponedBackup(BackupRun run) => !run.IsRestore && IsPostponed(run);

    /// <summary>Called for queued or postponed runs. Neither kind uses the repository, so none blocks itself.</summary>
    private static bool IsRepositoryBusy(BackupRun run, BackupRun[] started) => started.Any(other =>
        !IsPostponed(other) && SharesRepository(run, other)
        && (other.Namespace == run.Namespace || other.Phase == BackupPhase.Preparing));

    private static bool SharesRepository(BackupRun run, BackupRun other) =>
        other.Settings.Repository.Location == run.Settings.Repository.Location;

    private static string? TimeoutError(BackupRun run, DateTimeOffset since, DateTimeOffset now)
    {
        if (run.Phase is BackupPhase.Stopping or BackupPhase.Saving && now - run.StoppedAt > run.Settings.MaxDowntime)
            return run.Phase == BackupPhase.Stopping
                ? "the volume's tasks did not stop within the downtime limit"
                : "the backup took longer than the downtime limit: raise --max-downtime, or use a dump command";
        var limit = run is { Phase: BackupPhase.Stopping, StoppedAt: null } ? WaitTimeout : PhaseTimeout;
        return now - since <= limit ? null
            : $"the limit of {limit.TotalHours:0} h was reached in the phase {run.Phase.ToString().ToLowerInvariant()}"
                + (run.Waiting.Length > 0 ? $": {run.Waiting}" : "")
                + (IsPostponedBackup(run) ? ". A dump or a live backup needs no stop" : "");
    }

    /// <summary>Backups of one namespace to one repository run serially, because pruning locks the repository. Other
    /// namespaces wait only during Preparing, because two concurrent initializations would damage it.</summary>
    private static string? ReasonToStayQueued(BackupRun run, BackupRun[] started)
    {
        if (started.Any(other => other.TargetKey == run.TargetKey))
            return "another backup or restore of the volume is in progress";
        if (run.IsRestore)
            return started.Any(other => other.Phase == BackupPhase.Pruning && SharesRepository(run, other))
                ? "old snapshots are being removed from the repository"
                : null;
        if (IsRepositoryBusy(run, started))
            return "another backup or restore is using the repository";
        var active = started.Where(other => other is { IsFirstInGroup: true, IsRestore: false })
            .Count(other => other.Namespace == run.Namespace && !IsPostponed(other));
        return active >= MaxActive ? $"{MaxActive} other backups are in progress" : null;
    }
}
