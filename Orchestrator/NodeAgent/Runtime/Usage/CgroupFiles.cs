namespace Orchestrator.NodeAgent.Runtime.Usage;

/// <summary>The paths of a container's CPU and memory counters, in cgroup v1 or v2.</summary>
internal sealed record CgroupFiles(string Cpu, string Memory, string MemoryDetails, bool IsUnified)
{
    /// <returns>null unless the process is in a readable group that is named after the container</returns>
    public static CgroupFiles? Find(KernelFiles files, string containerId, int pid)
    {
        string[][] groups =
            [.. files.Read($"/proc/{pid}/cgroup").ToString().Split('\n').Select(line => line.Split(':', 3))];
        var mounts = CgroupMounts(files);
        if (FindDirectory("cpuacct", "cpuacct.usage") is { } cpu
            && FindDirectory("memory", "memory.usage_in_bytes") is { } memory)
            return new($"{cpu}/cpuacct.usage", $"{memory}/memory.usage_in_bytes", $"{memory}/memory.stat", false);
        if (FindDirectory("", "memory.current") is { } unified)
            return new($"{unified}/cpu.stat", $"{unified}/memory.current", $"{unified}/memory.stat", true);
        return null;

        // A mount may show only a subtree, as it does for a daemon that runs in a container.
        string? FindDirectory(string controller, string file) => (
            from line in groups
            where line.Length == 3 && line[1].Split(',').Contains(controller)
            let path = ContainerGroup(line[2], containerId)
            from mount in mounts
            where path is not null && path.StartsWith(mount.Root + "/", StringComparison.Ordinal)
            select mount.Point + path![mount.Root.Length..])
            .FirstOrDefault(directory => files.Exists($"{directory}/{file}"));
    }

    /// <returns>null if the group is gone</returns>
    public ContainerStats? Read(KernelFiles files)
    {
        var time = IsUnified
            ? KernelFiles.Field(files.Read(Cpu), "usage_usec ") * 1000
            : KernelFiles.Column(files.Read(Cpu), 0);
        if (time is null || KernelFiles.Column(files.Read(Memory), 0) is not { } used)
            return null;
        var cache = KernelFiles.Field(files.Read(MemoryDetails), IsUnified ? "inactive_file " : "total_inactive_file ");
        return new ContainerStats(time.Value, Math.Max(0, used - (cache ?? 0)), 0, 0);
    }

    /// <returns>the number of processes that were killed for lack of memory; null if the group is gone</returns>
    public long? ReadKills(KernelFiles files) => KernelFiles.Field(
        files.Read($"{Path.GetDirectoryName(Memory)}/{(IsUnified ? "memory.events" : "memory.oom_control")}"),
        "oom_kill ");

    /// <summary>An init system in the container moves its first process into a subgroup, which is cut off.</summary>
    private static string? ContainerGroup(string path, string containerId)
    {
        var start = path.IndexOf(containerId, StringComparison.Ordinal);
        if (start < 0)
            return null;
        var end = path.IndexOf('/', start);
        return end >= 0 ? path[..end] : path;
    }

    private static List<(string Root, string Point)> CgroupMounts(KernelFiles files)
    {
        var mounts = new List<(string Root, string Point)>();
        foreach (var line in files.Read("/proc/self/mountinfo").EnumerateLines())
            if (line.Contains(" - cgroup", StringComparison.Ordinal)
                && line.ToString().Split(' ') is [_, _, _, var root, var point, ..])
                mounts.Add((root.TrimEnd('/'), point));
        return mounts;
    }
}
