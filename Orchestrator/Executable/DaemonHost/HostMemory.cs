namespace Orchestrator.Executable.DaemonHost;

/// <summary>Finds a memory-backed directory for data that must never be written to disk.</summary>
internal static class HostMemory
{
    /// <summary><c>/dev/shm</c> is for containers whose <c>/run</c> is on a disk, and for rootless daemons.</summary>
    private static readonly ImmutableArray<string> Candidates =
        Environment.IsPrivilegedProcess ? ["/run/swarmnet", "/dev/shm"] : ["/dev/shm"];

    /// <param name="dataDirectory">keeps the directories of several daemons on one machine separate</param>
    /// <returns>a path that may not exist yet; empty if this host has no suitable file system</returns>
    public static string Find(string dataDirectory) => Candidates.Where(IsInMemory)
        .Select(path => Path.Combine(path, $"swarmnet-files-{StableHash.Of(dataDirectory):x16}"))
        .FirstOrDefault() ?? "";

    private static bool IsInMemory(string path)
    {
        var existing = Directory.Exists(path) ? path : Path.GetDirectoryName(path)!;
        return Directory.Exists(existing) && new DriveInfo(existing).DriveFormat is "tmpfs" or "ramfs";
    }
}
