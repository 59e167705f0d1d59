using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a database task from starting on the files of a server that is no task, such as the container that
/// Docker Compose started before the move to a stack. The managers do not know such containers.</summary>
internal sealed class ForeignServers(EngineClient client, ClusterId cluster)
{
    /// <exception cref="RuntimeException">Pending: another container's server has the task's data directory</exception>
    public async Task RequireNoneAsync(RuntimeTask task, CancellationToken ct)
    {
        if (DatabaseImages.DataMountOf(task.Container) is not { } data)
            return;
        // The engine's filter matches a volume's name, a bind mount's source, and a mount's target.
        string?[] names = [data.Source, MountPaths.HostPathOf(data), MountSources.Normalize(data.Target)];
        var filters = Filters.Of(("volume", [.. names.OfType<string>().Distinct()]));
        var users = await client.QueryContainersAsync(new() { All = true, Filters = filters }, ct);
        var isFirstTask = users.All(user => ObservationReader.Read(user, cluster) is null || !Writes(user, data));
        foreach (var other in users.Where(user => ObservationReader.Read(user, cluster) is null && Writes(user, data)))
        {
            // A stopped container only delays the first task, so that it never takes a working service down.
            var mayRun = other.State is "running" or "paused" or "restarting"
                || (isFirstTask && await StartsWithEngineAsync(other, ct));
            var name = other.Names?.FirstOrDefault()?.TrimStart('/') ?? other.ID;
            if (mayRun && DatabaseImages.StartsServer(other.Command.Split(' ')))
                throw new RuntimeException(RuntimeFailure.Pending, $"container {name} is a database server on the same "
                    + $"files, which two servers would corrupt: stop and remove it on this node (docker rm {name})");
        }
    }

    private static bool Writes(Engine.ContainerListResponse container, Mount data) => (container.Mounts ?? [])
        .Any(mount => mount.RW && (mount.Name == data.Source || mount.Source == MountPaths.HostPathOf(data)));

    private async Task<bool> StartsWithEngineAsync(Engine.ContainerListResponse container, CancellationToken ct)
    {
        var details = await client.RequestAsync(
            (docker, token) => docker.Containers.InspectContainerAsync(container.ID, token), ct);
        return details.HostConfig?.RestartPolicy?.Name == Engine.RestartPolicyKind.Always;
    }
}
