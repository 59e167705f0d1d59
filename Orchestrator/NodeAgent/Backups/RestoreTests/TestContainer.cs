using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Backups.RestoreTests;

/// <summary>Applies the part of a restore test's isolation that depends on the host. Pure.</summary>
internal static class TestContainer
{
    private const string Name = "swarmnet-restore-test";

    /// <summary>The lowest weight that the kernel accepts: the test gets only CPU time that no task wants.</summary>
    private const int CpuShares = 2;

    /// <summary>The kernel kills the test before any task.</summary>
    private const int OomScore = 1000;

    /// <param name="task">built from the source's settings, so that its templates have the source's values</param>
    /// <param name="kindOf">of a host path, following links</param>
    public static RuntimeTask Of(RuntimeTask task, long memoryBytes, Func<string, PathKind> kindOf)
    {
        var hostname = task.Container.Hostname is { Length: > 0 } own ? own : Name;
        return task with
        {
            // Tools that select the source's containers by name or label must not find this one.
            Name = $"{Name}-{task.TaskId}", ServiceName = Name, ServiceId = new ServiceId(task.TaskId.Value),
            Limits = task.Limits with { MemoryBytes = memoryBytes },
            Tuning = new(
                memoryBytes == task.Limits.MemoryBytes ? task.Tuning.MemoryAndSwapBytes : memoryBytes, CpuShares, 0),
            HasDefaultClaims = false,
            OffersPeerImages = false, // the leader relays images only for its tasks
            Container = task.Container with
            {
                Labels = StringMap.Empty.Add(LabelNames.RestoreTest, "true"),
                OomScoreAdj = OomScore,
                Hostname = hostname,
                Hosts = [$"127.0.0.1 {hostname}"], // without a network, the engine does not list it
                Mounts = [.. task.Container.Mounts.SelectMany(mount => WithoutHostWrites(mount, kindOf))],
            },
        };
    }

    /// <summary>A socket or device is left out, because it leads outside even through a read-only mount.</summary>
    private static IEnumerable<Mount> WithoutHostWrites(Mount mount, Func<string, PathKind> kindOf)
    {
        if (mount.Type != MountType.Bind)
            return [mount];
        return kindOf(mount.Source) switch
        {
            PathKind.Directory when !mount.ReadOnly => [new() { Type = MountType.Volume, Target = mount.Target }],
            PathKind.Directory or PathKind.File =>
                [mount with { ReadOnly = true, Bind = new() { NonRecursive = true } }], // a submount would be writable
            _ => [],
        };
    }
}
