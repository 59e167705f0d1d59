using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Usage;

/// <summary>Measures a task as the sum of its running containers.</summary>
internal static class PodUsage
{
    /// <exception cref="RuntimeException">the main container cannot be measured</exception>
    public static async Task<ContainerStats> ReadAsync(IContainerRuntime runtime, TaskRecord task, CancellationToken ct)
    {
        var total = await SumAsync(runtime, task.ContainerId, task.Status.Containers, ct);
        // An engine reports network counters only for the container that owns the network.
        return total.Network is null && task.Pod?.Find(PodRole.Pause) is { ContainerId: [_, ..] pause }
            ? total with { Network = (await runtime.StatsAsync(pause, ct)).Network }
            : total;
    }

    private static async Task<ContainerStats> SumAsync(
        IContainerRuntime runtime, string main, ImmutableArray<PodContainerStatus> podContainers, CancellationToken ct)
    {
        var total = await runtime.StatsAsync(main, ct);
        if (podContainers.IsEmpty)
            return total;
        total = total with { Containers = [ShareOf("", total)] };
        foreach (var container in podContainers.Where(container => container.State == PodContainerState.Running))
            try
            {
                total = Add(total, container.Name, await runtime.StatsAsync(container.ContainerId, ct));
            }
            catch (RuntimeException)
            {
                // It has just exited.
            }
        return total;
    }

    private static ContainerStats Add(ContainerStats total, string name, ContainerStats part) => total with
    {
        CpuNanoseconds = total.CpuNanoseconds + part.CpuNanoseconds,
        MemoryBytes = total.MemoryBytes + part.MemoryBytes,
        Pids = total.Pids + part.Pids,
        Disk = (total.Disk, part.Disk) is ({ } a, { } b) ? new(a.In + b.In, a.Out + b.Out) : total.Disk ?? part.Disk,
        Containers = total.Containers.Add(ShareOf(name, part)),
    };

    private static ContainerShare ShareOf(string name, ContainerStats stats) => new()
    {
        Name = name, CpuNanoseconds = stats.CpuNanoseconds, MemoryBytes = stats.MemoryBytes, Pids = stats.Pids,
        Disk = stats.Disk,
    };
}
