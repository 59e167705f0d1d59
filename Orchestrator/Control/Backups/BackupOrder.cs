using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Backups;

/// <summary>Delays a backup that would stop a database's primary until its standbys are backed up. Pure.</summary>
internal static class BackupOrder
{
    /// <summary>The primary waits only for runs queued up to this long after its own, to avoid starvation.</summary>
    private static readonly TimeSpan BatchWindow = TimeSpan.FromSeconds(30);

    /// <param name="group">queued backup runs that start together</param>
    /// <returns>null if they may start</returns>
    public static string? ReasonToWait(StateSnapshot state, BackupRun[] group)
    {
        var pending = new Lazy<HashSet<TaskId>>(() => TasksAwaitingBackup(state, group[0]));
        var stopped = group.SelectMany(run => TasksStoppedBy(state, run)).ToArray();
        return new PrimaryLast(state, MustGoFirst).ReasonToWait(stopped);

        bool MustGoFirst(ServiceTask standby) => !stopped.Contains(standby) && pending.Value.Contains(standby.Id);
    }

    /// <summary>Tasks with an unfinished backup. Backups that stop a primary are skipped: they may wait too.</summary>
    private static HashSet<TaskId> TasksAwaitingBackup(StateSnapshot state, BackupRun first) =>
        [.. state.All(StoredKinds.BackupRuns).Values
            .Where(run => !run.IsFinished && run.Meta.CreatedAt <= first.Meta.CreatedAt + BatchWindow)
            .Select(run => TasksStoppedBy(state, run))
            .Where(tasks => !Array.Exists(tasks, task => task.Status.IsPrimary))
            .SelectMany(tasks => tasks, (_, task) => task.Id)];

    private static ServiceTask[] TasksStoppedBy(StateSnapshot state, BackupRun run)
    {
        if (run.Kind != RunKind.ColdBackup) // other backups stop no task
            return [];
        var copies = BackupCatalog.ActiveCopies(state, run.Namespace, run.Volume); // several nodes may have the volume
        return [.. copies.SelectMany(copy => VolumeLocks.UsersOf(state, copy))];
    }
}
