namespace Orchestrator.Control.Backups;

/// <summary>Decides which backups and restores (runs) may proceed at the same time. The runs for all volumes of the
/// same tasks are the members of a group. Pure.</summary>
/// <remarks>A run is postponed while it may not stop its tasks yet, as when a disruption budget forbids that. It then
/// blocks no run of another volume, because it may be waiting for that run to restore another replica.</remarks>
internal sealed class RunQueue(BackupRun[] unfinished)
{
    /// <summary>The maximum number of concurrent backups per namespace. Restores are not limited.</summary>
    private const int MaxActive = 4;

    private readonly BackupRun[] _started = Array.FindAll(unfinished, run => run.Phase != BackupPhase.Queued);
    private readonly HashSet<string> _restoreTargets =
        [.. unfinished.Where(run => run.IsRestore).SelectMany(run => run.PerVolume()).Select(run => run.TargetKey)];

    public static bool IsPostponedBackup(BackupRun run) => !run.IsRestore && IsPostponed(run);

    public static bool SharesRepository(BackupRun run, BackupRun other) =>
        other.Settings.Repository.Location == run.Settings.Repository.Location;

    /// <returns>null if the queued run may start</returns>
    public string? ReasonToStayQueued(BackupRun run)
    {
        if (_started.Any(other => other.TargetKey == run.TargetKey))
            return "another backup or restore of the volume is in progress";
        if (run.IsRestore)
            return _started.Any(other => other.Phase == BackupPhase.Pruning && SharesRepository(run, other))
                ? "old snapshots are being removed from the repository"
                : null;
        if (IsRepositoryBusy(run))
            return "another backup or restore is using the repository";
        var active = _started.Where(other => other is { IsFirstInGroup: true, IsRestore: false })
            .Count(other => other.Namespace == run.Namespace && !IsPostponed(other));
        return active >= MaxActive ? $"{MaxActive} other backups are in progress" : null;
    }

    /// <summary>A postponed backup keeps its volumes locked, so it is cancelled if a restore needs one.</summary>
    public string? ReasonToCancel(BackupRun run, BackupRun[] members) =>
        IsPostponedBackup(run) && members.Any(member => _restoreTargets.Contains(member.TargetKey))
            ? "cancelled for a restore, while it waited to stop the tasks"
            : null;

    /// <summary>Another run may have taken the repository while this backup was postponed. The tasks then keep running,
    /// because that run's pruning lock would add to their downtime.</summary>
    public bool MustDelayStop(BackupRun run, BackupRun[] members) =>
        IsPostponedBackup(run) && members.Any(IsRepositoryBusy);

    /// <summary><c>StoppedAt</c> is null until the stop is requested, and <c>Waiting</c> says why it was not.</summary>
    private static bool IsPostponed(BackupRun run) =>
        run is { Phase: BackupPhase.Stopping, StoppedAt: null, Waiting.Length: > 0 };

    /// <summary>Backups of one namespace to one repository run serially, because pruning locks the repository. Other
    /// namespaces wait only during Preparing, because two concurrent initializations would damage it.</summary>
    /// <param name="run">queued or postponed, so it does not use the repository and cannot block itself</param>
    private bool IsRepositoryBusy(BackupRun run) => _started
        .Where(other => !IsPostponed(other) && SharesRepository(run, other))
        .Any(other => other.Namespace == run.Namespace || other.Phase == BackupPhase.Preparing);
}
