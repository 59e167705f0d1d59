namespace Orchestrator.Core.Model;

/// <summary>What a <see cref="BackupRun"/> does. The kind determines its phases.</summary>
public enum RunKind
{
    /// <summary>Saves a volume's files while its tasks are stopped.</summary>
    ColdBackup,

    /// <summary>Saves a volume's files while its tasks run.</summary>
    LiveBackup,

    /// <summary>Saves the output of a command in the task.</summary>
    DumpBackup,

    ClusterBackup,

    /// <summary>Writes files into a new Docker volume, which then replaces the current one.</summary>
    FileRestore,

    /// <summary>Loads a dump into the running database. A failure may leave partial data.</summary>
    DumpInPlace,

    /// <summary>Loads a dump into a new, empty Docker volume: the current one is lost, abandoned or absent.</summary>
    DumpIntoEmptyCopy,

    /// <summary>Loads a dump into a new Docker volume that starts with the files of the current one.</summary>
    DumpIntoClone,
}
