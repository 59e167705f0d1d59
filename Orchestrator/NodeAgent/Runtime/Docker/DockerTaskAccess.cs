using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.NodeAgent.Runtime.TaskAccess;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal sealed class DockerTaskAccess(EngineClient engine, TimeProvider time) : ITaskAccess
{
    public Task ExecAsync(string containerId, ExecStreamRequest request, Stream client, CancellationToken ct) =>
        AccessSession.ServeAsync(
            client, client,
            (channel, lifetime) => new DockerExec(engine, containerId, channel, time).RunAsync(request, lifetime), ct);

    public Task CopyAsync(string containerId, CopyStreamRequest request, Stream client, CancellationToken ct) =>
        AccessSession.ServeAsync(
            client, client,
            (channel, lifetime) => new DockerCopy(engine, containerId, channel, time).RunAsync(request, lifetime), ct);

    public async Task<int> FindProcessAsync(string containerId, CancellationToken ct)
    {
        if ((await engine.FindContainerAsync(containerId, ct))?.State is not { Running: true } state)
            throw new RuntimeException(RuntimeFailure.NotFound, "the task's container is not running");
        return ProcessOf(containerId, (int)state.Pid)?.Pid ?? throw RuntimeException.Rejected(
            "the node's daemon cannot see the container's processes: run it in the PID namespace of the Docker engine");
    }

    /// <summary>An id that the engine reports is valid here only if it names a process of that container.</summary>
    public static ProcEntry? ProcessOf(string containerId, int pid) =>
        ProcFiles.Read(pid) is { } process
        && ProcFiles.TryRead($"/proc/{pid}/cgroup").Contains(containerId, StringComparison.Ordinal)
            ? process
            : null;
}
