namespace Orchestrator.Control.Backups;

internal static class RunKinds
{
    /// <summary>A command in the task writes or loads a database dump. Otherwise restic copies files.</summary>
    public static bool IsDump(this BackupRun run) => !run.Settings.Command.IsEmpty;

    /// <summary>The tasks are stopped during the backup.</summary>
    public static bool IsColdBackup(this BackupRun run) =>
        !run.IsRestore && SnapshotNames.KindOf(run) == SnapshotNames.Stop;

    public static BackupRun AsFileRestore(this BackupRun restore) => restore with
    {
        LoadsIntoNewVolume = false, CopiesFiles = false, UsesTemporaryService = false,
        Settings = restore.Settings with { Command = [] },
    };
}
