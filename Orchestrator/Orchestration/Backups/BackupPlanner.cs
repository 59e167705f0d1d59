using Orchestrator.Leader.Backups;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Orchestration.Backups;

/// <summary>Decides the transitions of runs that need no restic: admission, stopping tasks and limits. Pure.</summary>
internal static class BackupPlanner
{
    /// <summary>Backups in each namespace at a time. Restores are not limited.</summary>
    public const int MaxActive = 4;

    /// <summary>For a place in the queue, and for each step.</summary>
    public static readonly TimeSpan PhaseLimit = TimeSpan.FromHours(24);

    /// <summary>For a job that uses the volume to end.</summary>
    public static readonly TimeSpan JobLimit = TimeSpan.FromHours(1);

    /// <summary>The phase is executed by <see cref="BackupWorker"/>.</summary>
    public static bool HasStep(BackupRun run) =>
        run is { Error.Length: 0, IsOver: false, Phase: not (BackupPhase.Queued or BackupPhase.Stopping) };

    /// <summary>A restore takes no lock, so that it works on read-only storage. Pruning would move its data.</summary>
    public static bool MayPrune(StateSnapshot state, BackupRun run) => !state.All(StoredKinds.BackupRuns).Values.Any(
        other => other is { IsRestore: true, Phase: BackupPhase.Preparing or BackupPhase.Restoring
            or BackupPhase.Importing } && SharesRepository(run, other));

    /// <param name="hasWorker">whether a step of the run with this id has not ended yet</param>
    /// <returns>one transaction; empty if nothing can advance</returns>
    public static ImmutableArray<Change> Decide(StateSnapshot state, DateTimeOffset now, Func<string, bool> hasWorker)
    {
        BackupRun[] open =
        [
            .. state.All(StoredKinds.BackupRuns).Values.Where(run => !run.IsOver)
                .OrderBy(run => !run.IsRestore).ThenBy(run => run.IsCluster).ThenBy(run => run.Meta.CreatedAt),
        ];
        var started = Array.FindAll(open, run => run.Phase != BackupPhase.Queued);
        return open.Select(run => Decide(new RunTransitions(state, run, now), run, started, now, hasWorker))
            .FirstOrDefault(changes => !changes.IsEmpty, []);
    }

    private static ImmutableArray<Change> Decide(
        RunTransitions next, BackupRun run, BackupRun[] started, DateTimeOffset now, Func<string, bool> hasWorker)
    {
        if (run.Error.Length > 0)
            return hasWorker(run.Id) ? [] : next.Fail(run.Error);
        if (ExceededLimit(run, now) is { } error)
            return [Change.Update(run with { Error = error })];
        return run.Phase switch
        {
            BackupPhase.Queued => Obstacle(run, started) is { } reason ? next.Wait(reason) : next.Admit(),
            BackupPhase.Stopping => next.StopTasks(),
            _ => [],
        };
    }

    private static bool SharesRepository(BackupRun run, BackupRun other) =>
        other.Settings.Repository.Location == run.Settings.Repository.Location;

    private static string? ExceededLimit(BackupRun run, DateTimeOffset now)
    {
        if (run.Phase is BackupPhase.Stopping or BackupPhase.Saving && now - run.StoppedAt > run.Settings.MaxDowntime)
            return run.Phase == BackupPhase.Stopping
                ? "the volume's tasks did not stop within the downtime limit"
                : "the backup took longer than the downtime limit: raise --max-downtime, or use a dump command";
        var limit = run is { Phase: BackupPhase.Stopping, StoppedAt: null } ? JobLimit : PhaseLimit;
        return now - run.PhaseStartedAt <= limit ? null
            : $"the limit of {limit.TotalHours:0} h was reached in the phase {run.Phase.ToString().ToLowerInvariant()}"
                + (run.Waiting.Length > 0 ? $": {run.Waiting}" : "");
    }

    /// <summary>
    /// Pruning locks a repository exclusively, so the backups of a namespace take turns. Other namespaces wait only
    /// during the short preparation, because two concurrent initializations would damage the repository.
    /// </summary>
    private static string? Obstacle(BackupRun run, BackupRun[] started)
    {
        if (started.Any(other => other.Subject == run.Subject))
            return "another backup or restore of the volume is in progress";
        if (run.IsRestore)
            return started.Any(other => other.Phase == BackupPhase.Pruning && SharesRepository(run, other))
                ? "old snapshots are being removed from the repository"
                : null;
        if (started.Any(other => SharesRepository(run, other)
            && (other.Namespace == run.Namespace || other.Phase == BackupPhase.Preparing)))
            return "another backup or restore is using the repository";
        return started.Count(other => !other.IsRestore && other.Namespace == run.Namespace) >= MaxActive
            ? $"{MaxActive} other backups are in progress"
            : null;
    }
}
