namespace Orchestrator.Executable.DaemonHost;

/// <summary>Finds a place for what must reach no disk.</summary>
internal static class HostMemory
{
    /// <summary>
    /// The second is for containers whose <c>/run</c> is on a disk, and for daemons that are not root.
    /// </summary>
    private static readonly ImmutableArray<string> Places =
        Environment.IsPrivilegedProcess ? ["/run/swarmnet", "/dev/shm"] : ["/dev/shm"];

    /// <param name="dataDirectory">of the daemon: several of a machine do not meet</param>
    /// <returns>path of a folder, which need not be there yet; empty when this host has no place for it</returns>
    public static string Find(string dataDirectory) => Places.Where(IsInMemory)
        .Select(place => Path.Combine(place, $"swarmnet-files-{StableHash.Of(dataDirectory):x16}"))
        .FirstOrDefault() ?? "";

    private static bool IsInMemory(string place)
    {
        var there = Directory.Exists(place) ? place : Path.GetDirectoryName(place)!;
        return Directory.Exists(there) && new DriveInfo(there).DriveFormat is "tmpfs" or "ramfs";
    }
}
