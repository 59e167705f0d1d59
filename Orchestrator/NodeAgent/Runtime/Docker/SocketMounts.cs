using System.ComponentModel;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Replaces stale mounts of the daemon's socket in running containers. A bind mount pins the socket's inode,
/// and each start of the daemon creates a new one.</summary>
public sealed partial class SocketMounts(EngineClient client, TaskSockets sockets, TimeProvider time, ILogger log)
{
    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15), Jitter: 0);

    /// <summary>Retries while engine calls fail. Call it after the daemon's sockets exist.</summary>
    public async Task RenewAsync(CancellationToken ct)
    {
        HashSet<string> done = [];
        for (var failures = 1; !await TryRenewAsync(done, ct); failures++)
            await Task.Delay(Retry.Delay(failures, 0), time, ct);
    }

    private async Task<bool> TryRenewAsync(HashSet<string> done, CancellationToken ct)
    {
        IList<ContainerListResponse> running;
        try
        {
            running = await client.QueryContainersAsync(new(), ct);
            sockets.CopyPermissions();
        }
        catch (RuntimeException)
        {
            return false; // the agent reports an unavailable engine
        }
        foreach (var container in running.Where(container => !done.Contains(container.ID)))
            try
            {
                await RenewContainerAsync(container, ct);
                done.Add(container.ID);
            }
            catch (Exception e) when (e is RuntimeException or Win32Exception or IOException
                or UnauthorizedAccessException)
            {
                LogNotRenewed(container.Names?.FirstOrDefault() ?? container.ID, e.Message);
                if (e is not RuntimeException)
                    done.Add(container.ID);
            }
        return running.All(container => done.Contains(container.ID));
    }

    private async Task RenewContainerAsync(ContainerListResponse container, CancellationToken ct)
    {
        foreach (var mount in container.Mounts ?? [])
            if (sockets.FindServed(mount.Source ?? "") is { } socket
                && await client.FindContainerAsync(container.ID, ct) is { State.Pid: > 0 and var pid })
                BindMount.Replace(
                    (int)pid, container.ID, sockets.IsOfTask(socket) ? sockets.Listen(socket) : socket,
                    mount.Destination, isReadOnly: !mount.RW);
    }

    [LoggerMessage(LogLevel.Warning,
        "Cannot reconnect the API socket in the container {Container}; restart that container: {Reason}")]
    private partial void LogNotRenewed(string container, string reason);
}
