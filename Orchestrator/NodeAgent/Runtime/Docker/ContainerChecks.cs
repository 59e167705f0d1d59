using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Runtime.Processes;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Tells the processes of health checks and probes from the other processes of a task. Thread-safe.</summary>
/// <remarks>A check is an exec, whose process is a sibling of the container's main process. A lookup for the task's own
/// program therefore reads only a few files. The engine is called only to tell a check from another exec.</remarks>
internal sealed class ContainerChecks(EngineClient client)
{
    private readonly ConcurrentDictionary<string, bool> _probeExecs = new(StringComparer.Ordinal);
    private volatile ConcurrentDictionary<TaskId, MainProcess[]> _mainProcesses = new();

    public void AddProbe(string execId) => _probeExecs[execId] = true;

    public void RemoveProbe(string execId) => _probeExecs.TryRemove(execId, out _);

    /// <summary>Replaces the cache, so that a lookup in progress cannot store an outdated entry in it.</summary>
    public void OnContainerStarted() => _mainProcesses = new();

    /// <param name="runtime">inspects the task's containers</param>
    public async Task<bool> HoldAsync(TaskPort port, IContainerRuntime runtime, CancellationToken ct)
    {
        foreach (var (containerId, main) in await MainProcessesOfAsync(port.Task, runtime, ct))
        {
            var path = ExecsBeside(main.Pid, () => ProcFiles.Children(main.Parent)).Select(port.FindHolder)
                .FirstOrDefault(found => !found.IsEmpty, []);
            if (!path.IsEmpty)
                return await IsCheckAsync(containerId, path, ct);
        }
        return false;
    }

    /// <summary>An exec starts as a child of runc, and becomes a sibling when runc exits. That may happen between the
    /// listing and the search below runc, so the siblings are listed again after that search.</summary>
    internal static IEnumerable<int> ExecsBeside(int main, Func<IEnumerable<int>> listSiblings)
    {
        HashSet<int> seen = [main];
        for (var pass = 0; pass == 0 || (pass == 1 && seen.Count > 1); pass++)
            foreach (var sibling in listSiblings().Where(seen.Add))
                yield return sibling;
    }

    private async Task<MainProcess[]> MainProcessesOfAsync(TaskId task, IContainerRuntime runtime, CancellationToken ct)
    {
        var cache = _mainProcesses;
        if (cache.TryGetValue(task, out var known)
            && known.All(main => ProcFiles.IsAlive(main.Process.Pid, main.Process.StartTicks)))
            return known;
        MainProcess[] running =
        [
            .. from container in await runtime.InspectTaskAsync(task, ct)
               let process = DockerTaskAccess.ProcessOf(container.ContainerId, container.Pid)
               where process is not null
               select new MainProcess(container.ContainerId, process.GetValueOrDefault()),
        ];
        if (running.Length > 0)
            cache[task] = running;
        return running;
    }

    /// <param name="path">a process and its ancestors; runc is among them until the exec has started</param>
    private async Task<bool> IsCheckAsync(string containerId, ImmutableArray<int> path, CancellationToken ct)
    {
        var container = await client.FindContainerAsync(containerId, ct);
        foreach (var id in container?.ExecIDs ?? [])
        {
            var exec = await client.FindAsync((docker, token) => docker.Exec.InspectContainerExecAsync(id, token), ct);
            // The engine learns the PID shortly after the command has started.
            if (exec is not null && (exec.Pid == 0 || path.Contains((int)exec.Pid))
                && (_probeExecs.ContainsKey(id) || IsHealthCheck(exec, container!.Config?.Healthcheck?.Test ?? [])))
                return true;
        }
        return false;
    }

    /// <summary>The engine puts a shell before the command of <c>CMD-SHELL</c>.</summary>
    private static bool IsHealthCheck(Engine.ContainerExecInspectResponse exec, IList<string> test) =>
        test.Count > 1 && exec.ProcessConfig is { } process
        && (process.Arguments ?? []).Prepend(process.Entrypoint).TakeLast(test.Count - 1).SequenceEqual(test.Skip(1));

    private sealed record MainProcess(string ContainerId, ProcEntry Process);
}
