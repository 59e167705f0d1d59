using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Raft.Log;

/// <summary>Creates the log's directory durably, accessible to the owner only.</summary>
internal static class LogDirectory
{
    private const int OwnerOnly = 0x1C0; // rwx------

    public static void Create(ILogDisk disk, string directory)
    {
        if (Directory.Exists(directory))
            return;
        var parent = Path.GetDirectoryName(directory) ?? directory;
        Create(disk, parent);
        if (LibC.mkdir(directory, OwnerOnly) != 0)
        {
            var reason = Errno.Message;
            throw new LogException(LogFailure.InputOutput, $"cannot create the directory {directory}: {reason}");
        }
        disk.FlushDirectory(parent);
    }

    /// <summary>Deletes temporary files left by a crash. The caller must hold the directory lock.</summary>
    public static void Clean(ILogDisk disk, string directory)
    {
        foreach (var path in Directory.EnumerateFiles(directory, "*" + DataFiles.TemporarySuffix))
            disk.Delete(path);
    }
}
