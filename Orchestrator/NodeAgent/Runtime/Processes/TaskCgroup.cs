using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Usage;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// The cgroups of one task, used by its shim (the process that supervises it). Missing or unwritable groups are
/// skipped; the daemon logged a warning when it accepted the task. Limits and counters have other file names in cgroup
/// v1 and v2, so both are tried: <c>memory.max</c> in v2, for example, and then <c>memory.limit_in_bytes</c> in v1.
/// </summary>
/// <param name="groups">each as <c>controller:directory</c>; the controller is empty in v2, which is "unified"</param>
internal sealed class TaskCgroup(ImmutableArray<string> groups)
{
    private const long CpuPeriod = 100_000;

    internal void Create(ResourceLimits limits)
    {
        foreach (var group in groups)
            if (FileErrors.Try(() => Directory.CreateDirectory(PathOf(group))))
                Limit(PathOf(group), limits);
    }

    /// <summary>
    /// Runs <paramref name="spawn"/> on this thread inside the cgroups, so that the child starts in them. If moved
    /// afterwards, a child that forks immediately would escape. The shim's threads count against the PID limit, so
    /// the limit is raised until they leave.
    /// </summary>
    internal int SpawnInside(ResourceLimits limits, Func<int> spawn)
    {
        var originals = CurrentGroups();
        foreach (var group in groups)
            Enter(group);
        LimitProcesses(limits, isShimInside: true);
        try
        {
            return spawn();
        }
        finally
        {
            foreach (var original in originals)
                Enter(original);
            LimitProcesses(limits, isShimInside: false);
        }
    }

    internal void Kill()
    {
        foreach (var group in groups)
        {
            if (TryWrite($"{PathOf(group)}/cgroup.kill", "1"))
                continue;
            foreach (var pid in Pids(group))
                _ = LibC.kill(pid, LibC.SIGKILL);
        }
    }

    internal bool OutOfMemory() => groups.Any(group =>
        (IsUnified(group) || group.StartsWith("memory:", StringComparison.Ordinal))
        && Counter($"{PathOf(group)}/{(IsUnified(group) ? "memory.events" : "memory.oom_control")}", "oom_kill ") > 0);

    /// <summary>Removes the cgroups that are empty.</summary>
    internal void Remove()
    {
        foreach (var group in groups)
            FileErrors.Try(() => Directory.Delete(PathOf(group)));
    }

    /// <returns>null if the cgroups do not report it</returns>
    internal long? CpuNanoseconds() => Read("cpuacct.usage", "") ?? Read("cpu.stat", "usage_usec ") * 1000;

    /// <inheritdoc cref="CpuNanoseconds"/>
    internal long? MemoryBytes()
    {
        var used = Read("memory.current", "") ?? Read("memory.usage_in_bytes", "");
        var cache = Read("memory.stat", "total_inactive_file ") ?? Read("memory.stat", "inactive_file ") ?? 0;
        return used is null ? null : Math.Max(0, used.Value - cache);
    }

    /// <inheritdoc cref="CpuNanoseconds"/>
    internal ByteCounts? DiskBytes()
    {
        foreach (var group in groups)
            if (ProcFiles.TryRead($"{PathOf(group)}/io.stat") is { Length: > 0 } devices)
                return new ByteCounts(Sum(devices, "rbytes="), Sum(devices, "wbytes="));
        return null;
    }

    /// <summary>The task's processes, excluding its shim; null if there is no cgroup.</summary>
    internal List<ProcEntry>? Processes() => groups.IsEmpty || !File.Exists($"{PathOf(groups[0])}/cgroup.procs")
        ? null
        : [.. Pids(groups[0]).Select(ProcFiles.Read).OfType<ProcEntry>()];

    internal static bool TryWrite(string file, string text) => FileErrors.Try(() =>
    {
        using var stream = new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, 0);
        stream.Write(System.Text.Encoding.ASCII.GetBytes(text));
    });

    private void LimitProcesses(ResourceLimits limits, bool isShimInside)
    {
        if (limits.Pids <= 0)
            return;
        foreach (var group in groups)
            TryWrite($"{PathOf(group)}/pids.max", (limits.Pids + (isShimInside ? ShimThreadsIn(group) : 0)).ToString());
    }

    private static int ShimThreadsIn(string group) =>
        IsUnified(group) ? Directory.GetFileSystemEntries("/proc/self/task").Length : 1;

    private static void Limit(string path, ResourceLimits limits)
    {
        if (limits.MemoryBytes > 0)
            LimitMemory(path, limits.MemoryBytes.ToString());
        if (limits.NanoCpus <= 0)
            return;
        var quota = Math.Max(1000, limits.NanoCpus * CpuPeriod / SizeSyntax.NanoCpusPerCpu);
        if (TryWrite($"{path}/cpu.max", $"{quota} {CpuPeriod}"))
            return;
        TryWrite($"{path}/cpu.cfs_period_us", CpuPeriod.ToString());
        TryWrite($"{path}/cpu.cfs_quota_us", quota.ToString());
    }

    /// <summary>The limit includes swap, so a task that exceeds it is killed instead of swapping.</summary>
    private static void LimitMemory(string path, string bytes)
    {
        if (TryWrite($"{path}/memory.max", bytes))
            TryWrite($"{path}/memory.swap.max", "0");
        else if (TryWrite($"{path}/memory.limit_in_bytes", bytes))
            TryWrite($"{path}/memory.memsw.limit_in_bytes", bytes); // memory plus swap
    }

    /// <summary>This process's current cgroups in the hierarchies that the task uses.</summary>
    private List<string> CurrentGroups()
    {
        var lines = ProcFiles.TryRead("/proc/self/cgroup").Split('\n').Select(line => line.Split(':', 3)).ToList();
        var originals = new List<string>();
        foreach (var group in groups)
        {
            var controller = group[..group.IndexOf(':', StringComparison.Ordinal)];
            var mount = MountOf(PathOf(group));
            var line = lines.Find(parts => parts.Length == 3 && parts[1].Split(',').Contains(controller));
            if (line is not null)
                originals.Add($"{controller}:{mount}{line[2].TrimEnd('/')}");
        }
        return originals;
    }

    /// <summary>The root cgroup of the path's hierarchy.</summary>
    private static string MountOf(string path)
    {
        while (Path.GetDirectoryName(path) is { } parent && File.Exists($"{parent}/cgroup.procs"))
            path = parent;
        return path;
    }

    /// <summary>cgroup v1 moves one thread, which is enough for its children; v2 moves the whole process.</summary>
    private static void Enter(string group)
    {
        var thread = Path.GetFileName(new FileInfo("/proc/thread-self").LinkTarget);
        if (IsUnified(group))
            TryWrite($"{PathOf(group)}/cgroup.procs", Environment.ProcessId.ToString());
        else
            TryWrite($"{PathOf(group)}/tasks", thread ?? Environment.ProcessId.ToString());
    }

    /// <summary>Excludes this process: in cgroup v1, a thread that .NET starts during <see cref="SpawnInside"/> stays
    /// in the group, and the shim would kill itself before it has saved the exit code.</summary>
    private static IEnumerable<int> Pids(string group)
    {
        foreach (var line in ProcFiles.TryRead($"{PathOf(group)}/cgroup.procs").Split('\n'))
            if (int.TryParse(line, out var pid) && pid != Environment.ProcessId)
                yield return pid;
    }

    private long? Read(string file, string name) =>
        groups.Select(group => Counter($"{PathOf(group)}/{file}", name)).FirstOrDefault(value => value is not null);

    private static long Sum(string text, string name) => text.Split((char[])[' ', '\n'])
        .Where(field => field.StartsWith(name, StringComparison.Ordinal))
        .Sum(field => long.Parse(field.AsSpan(name.Length)));

    /// <returns>null when the file has no such line</returns>
    internal static long? Counter(string file, string name) => KernelFiles.Field(ProcFiles.TryRead(file), name);

    private static bool IsUnified(string group) => group[0] == ':';

    private static string PathOf(string group) => group[(group.IndexOf(':', StringComparison.Ordinal) + 1)..];
}
