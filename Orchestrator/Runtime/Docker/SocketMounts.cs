using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Orchestrator.Primitives;

namespace Orchestrator.Runtime.Docker;

/// <summary>
/// A bind mount pins the socket's inode, and each start of the daemon creates a new one. This replaces the stale mounts
/// inside the running containers.
/// </summary>
public sealed partial class SocketMounts(EngineClient client, TaskSockets sockets, TimeProvider time, ILogger log)
{
    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15), Jitter: 0);

    /// <summary>Retries until the engine responds. Call it after the daemon's sockets exist.</summary>
    public async Task RenewAsync(CancellationToken ct)
    {
        for (var failures = 1; ; failures++)
            try
            {
                await RenewOnceAsync(ct);
                return;
            }
            catch (RuntimeException)
            {
                await Task.Delay(Retry.Delay(failures, 0), time, ct);
            }
    }

    private async Task RenewOnceAsync(CancellationToken ct)
    {
        var running = await client.AskAsync((docker, token) => docker.Containers.ListContainersAsync(new(), token), ct);
        sockets.CopyPermissions();
        foreach (var container in running)
            foreach (var mount in container.Mounts ?? [])
            {
                if (sockets.Served(mount.Source ?? "") is not { } socket
                    || await client.FindContainerAsync(container.ID, ct) is not { State.Pid: > 0 and var pid })
                    continue;
                try
                {
                    BindMount.Replace((int)pid, container.ID, socket, mount.Destination, isReadOnly: !mount.RW);
                }
                catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
                {
                    LogNotRenewed(mount.Destination, container.Names?.FirstOrDefault() ?? container.ID, e.Message);
                }
            }
    }

    [LoggerMessage(LogLevel.Warning,
        "Cannot reconnect the socket {Path} in the container {Container}; restart that container: {Reason}")]
    private partial void LogNotRenewed(string path, string container, string reason);
}
