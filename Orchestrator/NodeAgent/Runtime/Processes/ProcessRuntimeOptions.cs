namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <param name="DataDir">the daemon's data directory; tasks are kept under <c>processes/</c></param>
/// <param name="SelfPath">this binary, used as each task's supervisor and as the image <c>swarmnet</c></param>
public sealed record ProcessRuntimeOptions(string DataDir, ClusterId ClusterId, string SelfPath)
{
    /// <summary>How often all tasks are inspected, in case an inotify event was lost.</summary>
    public TimeSpan SweepPeriod { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Arguments: the task, a process or thread ID in its network namespace, and its attachments.</summary>
    public Func<TaskId, int, ImmutableArray<string>, CancellationToken, Task> JoinNetworks { get; init; } =
        (_, _, _, _) => throw RuntimeException.Rejected("this node cannot attach tasks to networks");

    internal string Root => Path.Combine(DataDir, "processes");

    /// <summary>Kept when the node leaves its cluster.</summary>
    internal string VolumeRoot => Path.Combine(DataDir, "volumes");
}
