using Orchestrator.NodeAgent.Runtime.Usage;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reads a task's resource usage from its cgroups, or else sums it over its processes.</summary>
internal static class TaskUsage
{
    /// <param name="run">null: not started yet</param>
    internal static ContainerStats Read(ProcessPlan plan, RunRecord? run)
    {
        if (run is null)
            return new ContainerStats(0, 0, plan.Limits.MemoryBytes, 0);
        var cgroup = new TaskCgroup(plan.Cgroups);
        var processes = cgroup.Processes() ?? Processes(run);
        return new ContainerStats(
            cgroup.CpuNanoseconds() ?? processes.Sum(entry => entry.CpuTicks) * KernelFiles.NanosecondsPerTick,
            cgroup.MemoryBytes() ?? processes.Sum(PrivateBytes),
            plan.Limits.MemoryBytes,
            processes.Count)
        {
            Disk = cgroup.DiskBytes() ?? new ByteCounts(
                processes.Sum(entry => Counter($"/proc/{entry.Pid}/io", "read_bytes: ")),
                processes.Sum(entry => Counter($"/proc/{entry.Pid}/io", "write_bytes: "))),
            Network = processes.Count > 0 ? NetworkOf(processes[0].Pid) : null,
        };
    }

    /// <summary>The shim is a subreaper, so all of the task's processes descend from it.</summary>
    private static List<ProcEntry> Processes(RunRecord run)
    {
        if (run.IsShimAlive)
            return ProcFiles.Descendants(run.ShimPid);
        return run.IsTaskAlive ? [.. ProcFiles.All().Where(entry => entry.Session == run.Pid)] : [];
    }

    /// <summary>Resident minus shared memory: the second and third fields of <c>statm</c>, in pages.</summary>
    private static long PrivateBytes(ProcEntry entry)
    {
        var fields = ProcFiles.TryRead($"/proc/{entry.Pid}/statm").Split(' ');
        return fields.Length < 3 ? 0 : (long.Parse(fields[1]) - long.Parse(fields[2])) * Environment.SystemPageSize;
    }

    private static long Counter(string file, string name) => TaskCgroup.Counter(file, name) ?? 0;

    /// <summary>Null on the host network, which has no per-process counters.</summary>
    private static ByteCounts? NetworkOf(int pid)
    {
        if (NetnsOf($"{pid}") is not { } netns || netns == NetnsOf("self"))
            return null;
        return KernelFiles.Traffic(ProcFiles.TryRead($"/proc/{pid}/net/dev"));
    }

    private static string? NetnsOf(string process) => ProcFiles.LinkTarget($"/proc/{process}/ns/net");
}
