using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The processes of the health checks and probes that are running. Thread-safe.</summary>
internal sealed class RunningChecks
{
    private readonly ConcurrentDictionary<int, TaskId> _tasksByPid = new();

    public void Add(int pid, TaskId task) => _tasksByPid[pid] = task;

    public void Remove(int pid) => _tasksByPid.TryRemove(pid, out _);

    public bool Hold(TaskPort port) =>
        _tasksByPid.Any(check => check.Value == port.Task && !port.FindHolder(check.Key).IsEmpty);
}
