namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <param name="DataDir">of the daemon; tasks are kept under <c>processes/</c> in it</param>
/// <param name="ClusterId">only tasks of this cluster are ours</param>
/// <param name="SelfPath">this very binary: it is every task's supervisor, and the image <c>swarmnet</c></param>
public sealed record ProcessRuntimeOptions(string DataDir, ClusterId ClusterId, string SelfPath)
{
    /// <summary>How often every task is looked at, in case the kernel's notice of a change was lost.</summary>
    public TimeSpan SweepPeriod { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Puts a task's process on its networks: the task, a process or thread that is where the task will be, what its
    /// networks' attachments say.
    /// </summary>
    public Func<TaskId, int, ImmutableArray<string>, CancellationToken, Task> JoinNetworks { get; init; } =
        (_, _, _, _) => throw new RuntimeException(RuntimeFailure.Rejected,
            "this node cannot attach tasks to networks");

    internal string Root => Path.Combine(DataDir, "processes");

    /// <summary>Kept when the node leaves its cluster.</summary>
    internal string VolumeRoot => Path.Combine(DataDir, "volumes");
}
