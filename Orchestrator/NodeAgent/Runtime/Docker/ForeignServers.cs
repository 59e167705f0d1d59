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
        if (DataDirectory.Of(task.Container) is not { } data)
            return;
        // The engine's filter matches a volume's name, a bind mount's source, and a mount's target.
        string?[] names =
        [
            data.Mount.Source, data.Location().Source, MountPaths.HostPathOf(data.Mount),
            MountSources.Normalize(data.Mount.Target),
        ];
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
            if (mayRun && MayUseSameFiles(task, data, other, details))
                throw new RuntimeException(RuntimeFailure.Pending, $"container {name} is a database server on the same "
                    + $"files, which two servers would corrupt: stop and remove it on this node (docker rm {name})");
        }
    }

    /// <summary>True unless the other server's data directory is known, and is not the task's.</summary>
    private static bool MayUseSameFiles(
        RuntimeTask task, DataDirectory data,
        Engine.ContainerListResponse other, Engine.ContainerInspectResponse details)
    {
        // The image creates an anonymous volume even if its configuration names another data directory.
        var mounts = (other.Mounts ?? []).Where(mount => mount.RW && !VolumeInventory.IsAnonymous(mount.Name ?? ""));
        var server = new ContainerSpec
        {
            Image = task.Container.Image, // the container's own image may have any name
            Args = [.. other.Command.Split(' ')],
            Env = [.. details.Config?.Env ?? []],
            Mounts = [.. mounts.Select(mount => MountOf(mount, data.Mount, details))],
        };
        if (DataDirectory.Of(server) is not { } otherData || DataDirectory.MayBeOverridden(server))
            return true;
        var isUnknown = data.IsAssumed || otherData.IsAssumed || DataDirectory.MayBeOverridden(task.Container);
        return otherData.Location() == data.Location() || (isUnknown && otherData.Mount.Source == data.Mount.Source);
    }

    /// <summary>The task's own volume keeps its definition, which may bind a host path.</summary>
    private static Mount MountOf(Engine.MountPoint mount, Mount own, Engine.ContainerInspectResponse details)
    {
        var subpath = (details.HostConfig?.Mounts ?? [])
            .FirstOrDefault(request => request.Target?.TrimEnd('/') == mount.Destination)?.VolumeOptions?.Subpath;
        return IsSame(mount, own)
            ? own with { Target = mount.Destination, Volume = (own.Volume ?? new()) with { Subpath = subpath ?? "" } }
            : new() { Type = MountType.Bind, Source = mount.Source, Target = mount.Destination };
    }

    private static bool Writes(Engine.ContainerListResponse container, DataDirectory data) => (container.Mounts ?? [])
        .Any(mount => mount.RW && (IsSame(mount, data.Mount) || mount.Source == data.Location().Source));

    private static bool IsSame(Engine.MountPoint mount, Mount own) =>
        mount.Name == own.Source || mount.Source == MountPaths.HostPathOf(own);
}
