namespace Orchestrator.Control.Backups;

/// <summary>Limits the time that a backup or restore (a run) spends in a phase, and its tasks' downtime.</summary>
internal static class RunTimeouts
{
    /// <summary>How long to wait for a job that uses the volume to end, or for the disruption budget.</summary>
    private static readonly TimeSpan StopWaitTimeout = TimeSpan.FromHours(1);

    /// <param name="members">the runs for all volumes of the same tasks</param>
    /// <returns>null if none of them has timed out</returns>
    public static string? ErrorOf(BackupRun[] members, DateTimeOffset now)
    {
        // A run in the phase Stopping does not time out while it waits for other members to reach that phase.
        var notStopping = Array.FindAll(members, run => run.Phase != BackupPhase.Stopping);
        var timed = notStopping.Length > 0 ? notStopping : members;
        var timeInPhase = now - members.Max(run => run.PhaseStartedAt);
        return timed.Select(run => DowntimeError(run, now) ?? PhaseError(run, timeInPhase))
            .FirstOrDefault(error => error is not null);
    }

    private static string? DowntimeError(BackupRun run, DateTimeOffset now)
    {
        var isOverLimit = now - run.StoppedAt > run.Settings.MaxDowntime; // false until the stop is requested
        if (isOverLimit && run.Phase == BackupPhase.Stopping)
            return "the volume's tasks did not stop within the downtime limit";
        if (isOverLimit && run.Phase == BackupPhase.Saving)
            return "the backup took longer than the downtime limit: raise --max-downtime, or use a dump command";
        return null;
    }

    private static string? PhaseError(BackupRun run, TimeSpan timeInPhase)
    {
        var waitsToRequestStop = run is { Phase: BackupPhase.Stopping, StoppedAt: null };
        var limit = waitsToRequestStop ? StopWaitTimeout : BackupPlanner.PhaseTimeout;
        if (timeInPhase <= limit)
            return null;
        return $"the limit of {limit.TotalHours:0} h was reached in the phase {run.Phase.ToString().ToLowerInvariant()}"
            + (run.Waiting.Length > 0 ? $": {run.Waiting}" : "")
            + (RunQueue.IsPostponedBackup(run) ? ". A dump or a live backup needs no stop" : "");
    }
}
