namespace Orchestrator.Core.Model;

/// <param name="TaskName"><c>service.slot.taskid</c></param>
public sealed record TaskResourceUsage(TaskId TaskId, string ServiceName, string TaskName, ContainerStats Stats)
{
    public string Namespace { get; init; } = "";
}

/// <param name="CpuNanoseconds">CPU time since the start</param>
/// <param name="MemoryBytes">in use now, without file cache</param>
/// <param name="MemoryLimitBytes">0 = no limit</param>
[MessagePackObject]
public sealed record ContainerStats(
    [property: Key(0)] long CpuNanoseconds,
    [property: Key(1)] long MemoryBytes,
    [property: Key(2)] long MemoryLimitBytes,
    [property: Key(3)] long Pids)
{
    public ContainerStats()
        : this(0, 0, 0, 0)
    {
    }

    /// <summary>Bytes read and written; null if not reported.</summary>
    [Key(4)] public ByteCounts? Disk { get; init; }

    /// <summary>Bytes received and sent; null if the task has no network of its own.</summary>
    [Key(5)] public ByteCounts? Network { get; init; }

    /// <summary>The usage of each container of a pod; empty for a single container.</summary>
    [Key(6)] public ImmutableArray<ContainerShare> Containers { get; init; } = [];
}

/// <summary>The usage of one container of a pod. Network usage is counted only for the whole pod.</summary>
[MessagePackObject]
public sealed record ContainerShare
{
    /// <summary>Empty for the main container.</summary>
    [Key(0)] public string Name { get; init; } = "";

    [Key(1)] public long CpuNanoseconds { get; init; }

    [Key(2)] public long MemoryBytes { get; init; }

    [Key(3)] public long Pids { get; init; }

    [Key(4)] public ByteCounts? Disk { get; init; }
}

/// <summary>Bytes since the start, seen from the task.</summary>
[MessagePackObject]
public sealed record ByteCounts([property: Key(0)] long In, [property: Key(1)] long Out)
{
    public ByteCounts()
        : this(0, 0)
    {
    }
}
