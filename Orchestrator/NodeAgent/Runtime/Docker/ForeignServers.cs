using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a task from starting while a foreign container writes to its claimed files. Such a container is not
/// one of this cluster's tasks, like the one that Docker Compose started before the move to a stack, so the managers do
/// not know it. A declared claim excludes every writer, and a default claim only another database server.</summary>
internal sealed class ForeignServers(EngineClient client, ClusterId cluster)
{
    /// <exception cref="RuntimeException">Pending: a foreign container writes to claimed files</exception>
    public async Task RequireNoneAsync(RuntimeTask task, CancellationToken ct)
    {
        var template = new TaskTemplate { Container = task.Container };
        foreach (var claim in task.Claims.Where(claim => claim.IsDeclared || claim.Server != DatabaseKind.None))
            foreach (var mount in SingleWriter.MountsOf(template, claim))
                await RequireNoneAsync(task, claim, new(mount, claim.Path) { IsAssumed = claim.IsPathAssumed }, ct);
    }

    private async Task RequireNoneAsync(RuntimeTask task, WriterClaim claim, DataDirectory data, CancellationToken ct)
    {
        var writers = await ListWritersAsync(data, ct);
        var isFirstTask = !writers.Exists(container => ObservationReader.Read(container, cluster)?.TaskId is { } id
            && id != task.TaskId);
        foreach (var other in writers.Where(container => !IsTask(container)))
        {
            // A stopped container only delays the first task, so that it never takes a working service down.
            if (!IsRunning(other) && !isFirstTask)
                continue;
            var details = await client.RequestAsync(
                (docker, token) => docker.Containers.InspectContainerAsync(other.ID, token), ct);
            var isServer = ServerCommands.StartsServer(other.Command.Split(' '))
                || ObservationReader.ClaimOf(details)?.Server == claim.Server;
            if (!claim.IsDeclared && !isServer)
                continue;
            var startsWithEngine = details.HostConfig?.RestartPolicy?.Name == Engine.RestartPolicyKind.Always;
            var mayRun = IsRunning(other) || startsWithEngine;
            var foreign = SpecOf(other, details, data.Mount);
            var conflicts = claim.IsDeclared
                ? foreign.Mounts.Any(mount => Overlap(new(mount, ""), data))
                : MayUseSameFiles(task.Container, data, foreign, claim.Server);
            if (mayRun && conflicts)
                throw WaitingFor(ObservationReader.NameOf(other), claim);
        }
    }

    /// <summary>The containers, running or not, that have a writable mount of the task's data.</summary>
    private async Task<List<Engine.ContainerListResponse>> ListWritersAsync(DataDirectory data, CancellationToken ct)
    {
        // The engine's filter matches a volume's name, a bind mount's source, and a mount's target.
        string?[] names =
        [
            data.Mount.Source, data.Location().Source, MountPaths.HostPathOf(data.Mount),
            MountSources.Normalize(data.Mount.Target),
        ];
        var filters = Filters.Of(("volume", [.. names.OfType<string>().Distinct()]));
        var candidates = await client.QueryContainersAsync(new() { All = true, Filters = filters }, ct);
        return [.. candidates.Where(container => (container.Mounts ?? []).Any(WritesData))];

        bool WritesData(Engine.MountPoint mount) =>
            mount.RW && (HasSameSource(mount, data.Mount) || mount.Source == data.Location().Source);
    }

    private static bool Overlap(DataDirectory one, DataDirectory other)
    {
        var (first, second) = (one.Location(), other.Location());
        return MountSources.AreNested(first.Source + first.Path, second.Source + second.Path);
    }

    /// <summary>True unless the foreign server's data directory is known, and is not the task's.</summary>
    private static bool MayUseSameFiles(
        ContainerSpec task, DataDirectory taskData, ContainerSpec foreign, DatabaseKind server)
    {
        // An option such as "-c config_file=…" may select any directory.
        if (DataDirectory.Of(foreign, server) is not { } foreignData || DataDirectory.MayBeOverridden(foreign))
            return true;
        if (foreignData.Location() == taskData.Location())
            return true;
        // If either path is only a guess, such as the usual image's default, sharing the volume is enough.
        var isGuess = taskData.IsAssumed || foreignData.IsAssumed || DataDirectory.MayBeOverridden(task);
        return isGuess && foreignData.Mount.Source == taskData.Mount.Source;
    }

    /// <summary>Describes the foreign container as a spec, so that the same rules find its data directory.</summary>
    private static ContainerSpec SpecOf(
        Engine.ContainerListResponse foreign, Engine.ContainerInspectResponse details, Mount taskMount)
    {
        // The image creates an anonymous volume even if its configuration names another data directory.
        var mounts = (foreign.Mounts ?? []).Where(mount => mount.RW && !VolumeInventory.IsAnonymous(mount.Name ?? ""));
        return new ContainerSpec
        {
            Image = "",
            Args = [.. foreign.Command.Split(' ')],
            Env = [.. details.Config?.Env ?? []],
            Mounts = [.. mounts.Select(mount => MountOf(mount, details, taskMount))],
        };
    }

    private static Mount MountOf(Engine.MountPoint mount, Engine.ContainerInspectResponse details, Mount taskMount)
    {
        if (!HasSameSource(mount, taskMount))
            return new() { Type = MountType.Bind, Source = mount.Source, Target = mount.Destination };
        // The task's own volume keeps its definition, which may bind a host path.
        var subpath = (details.HostConfig?.Mounts ?? [])
            .FirstOrDefault(request => request.Target?.TrimEnd('/') == mount.Destination)?.VolumeOptions?.Subpath;
        var volume = (taskMount.Volume ?? new()) with { Subpath = subpath ?? "" };
        return taskMount with { Target = mount.Destination, Volume = volume };
    }

    private static bool HasSameSource(Engine.MountPoint mount, Mount taskMount) =>
        mount.Name == taskMount.Source || mount.Source == MountPaths.HostPathOf(taskMount);

    private bool IsTask(Engine.ContainerListResponse container) =>
        ObservationReader.Read(container, cluster) is not null;

    private static bool IsRunning(Engine.ContainerListResponse container) =>
        container.State is "running" or "paused" or "restarting";

    private static RuntimeException WaitingFor(string name, WriterClaim claim)
    {
        var conflict = claim.IsDeclared
            ? $"can write to the mount at {claim.Target}, which allows a single writer"
            : "is a database server on the same files, which two servers would corrupt";
        return RuntimeException.Pending(
            $"container {name} {conflict}: stop and remove it on this node (docker rm {name})");
    }
}
