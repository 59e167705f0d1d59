using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Runtime.Usage;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Remembers in which containers the kernel has killed a process for lack of memory, and when. Old engines
/// show a kill in an inspection only after the container has exited, and none shows its time.</summary>
/// <param name="since">earlier kills have no event here</param>
/// <param name="root">a prefix of the kernel's paths</param>
internal sealed class MemoryKills(DateTimeOffset since, string root = "")
{
    private readonly ConcurrentDictionary<string, DateTimeOffset> _lastEvents = new(StringComparer.Ordinal);

    /// <summary>For older containers: whether their cgroup had counted a kill at the first inspection.</summary>
    private readonly ConcurrentDictionary<string, bool> _counted = new(StringComparer.Ordinal);

    public void Add(string containerId, DateTimeOffset at) => _lastEvents[containerId] = at;

    public void Forget(string containerId)
    {
        _lastEvents.TryRemove(containerId, out _);
        _counted.TryRemove(containerId, out _);
    }

    public ContainerObservation AddTo(ContainerObservation container)
    {
        var isRunning = container.State == ContainerState.Running;
        // A kill before a restart is not the cause of the next exit.
        if (_lastEvents.TryGetValue(container.ContainerId, out var at) && (isRunning || at >= container.StartedAt))
            return container with { OutOfMemory = true, OutOfMemoryAt = at };
        return isRunning && container.StartedAt < since
            && _counted.GetOrAdd(container.ContainerId, HasCounted, container.Pid)
            ? container with { OutOfMemory = true }
            : container;
    }

    private bool HasCounted(string containerId, int pid)
    {
        var files = new KernelFiles(root);
        return CgroupFiles.Find(files, containerId, pid)?.ReadKills(files) > 0;
    }
}
