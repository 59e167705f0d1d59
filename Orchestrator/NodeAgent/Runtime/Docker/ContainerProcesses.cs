using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Finds a container's processes by their control group, whose path contains the container id.</summary>
internal sealed class ContainerProcesses
{
    private volatile bool _hasFound;
    private volatile bool _hasMissed;

    /// <summary>Detects whether the engine's processes are visible: from another PID namespace they are not.</summary>
    public void Calibrate(ContainerObservation container)
    {
        if (_hasFound || container.Pid == 0)
            return;
        if (CgroupsOf(container.Pid).Contains(container.ContainerId, StringComparison.Ordinal))
            _hasFound = true;
        else
            _hasMissed = true;
    }

    /// <inheritdoc cref="IEngineRuntime.FindDead"/>
    public HashSet<string> FindDead(IEnumerable<string> containerIds)
    {
        if (_hasMissed && !_hasFound)
            return [];
        var dead = containerIds.ToHashSet(StringComparer.Ordinal);
        foreach (var process in ProcFiles.All().TakeWhile(_ => dead.Count > 0))
        {
            var groups = CgroupsOf(process.Pid);
            dead.RemoveWhere(id => groups.Contains(id, StringComparison.Ordinal));
        }
        return dead;
    }

    private static string CgroupsOf(int pid) => ProcFiles.TryRead($"/proc/{pid}/cgroup");
}
