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
            var isRunning = other.State is "running" or "paused" or "restarting";
            // A stopped container only delays the first task, so that it never takes a working service down.
            if (!(isRunning || isFirstTask) || !DatabaseImages.StartsServer(other.Command.Split(' ')))
                continue;
            var details = await client.RequestAsync(
                (docker, token) => docker.Containers.InspectContainerAsync(other.ID, token), ct);
            var mayRun = isRunning || details.HostConfig?.RestartPolicy?.Name == Engine.RestartPolicyKind.Always;
            var name = other.Names?.FirstOrDefault()?.TrimStart('/') ?? other.ID;
            if (mayRun && MayUseSameFiles(task.Container, data, other, details))
                throw new RuntimeException(RuntimeFailure.Pending, $"container {name} is a database server on the same "
                    + $"files, which two servers would corrupt: stop and remove it on this node (docker rm {name})");
        }
    }

    /// <summary>True unless the other server's data directory is known, and is not the task's.</summary>
    private static bool MayUseSameFiles(
        ContainerSpec task, Mount data, Engine.ContainerListResponse other, Engine.ContainerInspectResponse details)
    {
        var writable = (other.Mounts ?? []).Where(mount => mount.RW).ToArray();
        var shared = writable.Where(mount => Writes(mount, data)).ToArray();
        if (shared.Any(mount => other.Command.Contains(mount.Destination, StringComparison.Ordinal)))
            return true; // an option such as -D or --datadir overrides the variables
        var server = ServerWith(shared);
        if (DatabaseImages.DataMountOf(server) is not { } otherData)
        {
            // The image creates an anonymous volume even if a configuration file names another data directory.
            var named = writable.Where(mount => !VolumeInventory.IsAnonymous(mount.Name ?? ""));
            return DatabaseImages.DataMountOf(ServerWith(named)) is null;
        }
        var hasSubpath = data.Volume is { Subpath.Length: > 0 }
            || (details.HostConfig?.Mounts ?? []).Any(mount => mount.VolumeOptions is { Subpath.Length: > 0 });
        var ownPath = DatabaseImages.RelativePgDataOf(task, data);
        var otherPath = DatabaseImages.RelativePgDataOf(server, otherData);
        return hasSubpath || ownPath is null || otherPath is null || ownPath == otherPath;

        ContainerSpec ServerWith(IEnumerable<Engine.MountPoint> mounts) => new()
        {
            Image = task.Image, // the container's own image may have any name
            Env = [.. details.Config?.Env ?? []],
            Mounts = [.. mounts.Select(BindMountOf)],
        };
    }

    private static Mount BindMountOf(Engine.MountPoint mount) =>
        new() { Type = MountType.Bind, Source = mount.Source, Target = mount.Destination };

    private static bool Writes(Engine.ContainerListResponse container, Mount data) =>
        (container.Mounts ?? []).Any(mount => Writes(mount, data));

    private static bool Writes(Engine.MountPoint mount, Mount data) =>
        mount.RW && (mount.Name == data.Source || mount.Source == MountPaths.HostPathOf(data));
}
