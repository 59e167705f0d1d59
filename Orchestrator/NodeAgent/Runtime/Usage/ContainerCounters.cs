using System.Globalization;

namespace Orchestrator.NodeAgent.Runtime.Usage;

/// <summary>Reads the counters of one running container from the kernel, without a call to its runtime.</summary>
internal sealed class ContainerCounters
{
    private const int MaxProcesses = 4096;

    /// <summary>In <c>/proc/PID/stat</c> after the name: the times of the process and of its reaped children.</summary>
    private static readonly int[] TimeColumns = [11, 12, 13, 14];

    private readonly KernelFiles _files;
    private readonly int _pid;
    private readonly CgroupFiles? _group;
    private readonly string? _netns;
    private readonly string? _devices;

    private ContainerCounters(KernelFiles files, int pid, CgroupFiles? group)
    {
        (_files, _pid, _group) = (files, pid, group);
        _netns = files.LinkTarget($"/proc/{pid}/ns/net");
        var isOnHost = _netns is not null && _netns == files.LinkTarget("/proc/self/ns/net");
        _devices = isOnHost ? null : $"/proc/{pid}/net/dev";
    }

    /// <param name="isProcess">a process task, which may run without a control group</param>
    /// <returns>null if this daemon cannot see the container, as from another PID or cgroup namespace</returns>
    public static ContainerCounters? Find(KernelFiles files, string containerId, int pid, bool isProcess)
    {
        var group = CgroupFiles.Find(files, containerId, pid);
        var isVisible = group is not null || (isProcess && files.Exists($"/proc/{pid}/task/{pid}/children"));
        if (!isVisible)
            return null;
        var counters = new ContainerCounters(files, pid, group);
        return counters.Read() is not null ? counters : null;
    }

    /// <returns>null once the container has exited or restarted</returns>
    public ContainerStats? Read()
    {
        // Detects an exit, and a process id that has been reused.
        if (_files.LinkTarget($"/proc/{_pid}/ns/net") != _netns
            || (_group is null ? ReadProcesses() : _group.Read(_files)) is not { } stats)
            return null;
        if (_devices is null)
            return stats;
        var table = _files.Read(_devices);
        return table.IsEmpty ? null : stats with { Network = KernelFiles.Traffic(table) };
    }

    private ContainerStats? ReadProcesses()
    {
        var (ticks, pages) = (0L, 0L);
        List<int> tree = [_pid];
        for (var index = 0; index < Math.Min(tree.Count, MaxProcesses); index++)
        {
            var stat = _files.Read($"/proc/{tree[index]}/stat");
            if (stat.IsEmpty && index == 0)
                return null;
            foreach (var column in TimeColumns)
                ticks += KernelFiles.Column(stat[(stat.LastIndexOf(')') + 1)..], column) ?? 0;
            // Resident pages without the shared ones.
            var sizes = _files.Read($"/proc/{tree[index]}/statm");
            pages += KernelFiles.Column(sizes, 1) - KernelFiles.Column(sizes, 2) ?? 0;
            AddChildren(tree[index], tree);
        }
        return new ContainerStats(ticks * KernelFiles.NanosecondsPerTick, pages * Environment.SystemPageSize, 0, 0);
    }

    private void AddChildren(int pid, List<int> tree)
    {
        foreach (var thread in _files.List($"/proc/{pid}/task"))
        {
            var children = _files.Read($"/proc/{pid}/task/{thread}/children");
            foreach (var range in children.Split(' '))
                if (int.TryParse(children[range], NumberStyles.None, CultureInfo.InvariantCulture, out var child))
                    tree.Add(child);
        }
    }
}
