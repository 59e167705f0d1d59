using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a task from starting while a foreign container writes to its claimed files. Such a container is not
/// one of this cluster's tasks, like the one that Docker Compose started before the move to a stack. A declared claim
/// excludes every writer. A default claim excludes only another database server, which the leader recognizes.</summary>
internal sealed class ForeignServers(EngineClient client, ClusterId cluster)
{
    /// <exception cref="RuntimeException">Pending: a foreign container writes to files with a declared claim
    /// </exception>
    public async Task RequireNoWriterAsync(RuntimeTask task, CancellationToken ct)
    {
        foreach (var claim in task.Claims.Where(claim => claim.IsDeclared))
            foreach (var mount in SingleWriter.MountsOf(new() { Container = task.Container }, claim))
            {
                var data = new DataDirectory(mount, claim.Path);
                foreach (var other in await ListWritersAsync(task, [data], ct))
                    if (other.Mounts.Any(used => Overlap(new(used, ""), data)))
                        throw WaitingFor(other.Facts.Name,
                            $"can write to the mount at {claim.Target}, which allows a single writer");
            }
    }

    /// <param name="facts">of the task's created container</param>
    /// <exception cref="RuntimeException">Pending: a foreign container is, or may be, a server on its files</exception>
    public async Task RequireNoServerAsync(RuntimeTask task, ContainerFacts facts, CancellationToken ct)
    {
        var claimed = task.Claims.Where(claim => claim.Target.Length > 0).ToList();
        var paths = facts.Paths().Concat(claimed.Select(claim => $"{claim.Target}/{claim.Path}"));
        var directories =
            from mount in task.DataMounts.Union(
                claimed.SelectMany(claim => SingleWriter.MountsOf(new() { Container = task.Container }, claim)))
            let target = MountSources.Normalize(mount.Target)
            from path in paths.Select(MountSources.Normalize).Append(target).Distinct()
            where MountSources.IsWithin(path, target)
            select new DataDirectory(mount, path[target.Length..]);
        if (await ListWritersAsync(task, [.. directories], ct) is not [var first, ..] foreign)
            return;
        var own = new WritingContainer { Facts = facts, Mounts = [.. WritableMounts.Of(task.Container)] };
        var request = new EngineUseRequest { Writers = new() { Task = own, Claims = task.Claims, Foreign = foreign } };
        if ((await task.QueryLeader(request, ct))?.SecondServers is not { } servers)
            throw WaitingFor(first.Facts.Name, "can write to the same files, and no up-to-date leader has checked "
                + "whether it is a database server. To start without that check");
        if (servers is [var server, ..])
            throw WaitingFor(server, "is a database server on the same files, which two servers would corrupt");
    }

    /// <summary>The foreign containers that have a writable mount of the data, and run or start with the engine.
    /// </summary>
    private async Task<ImmutableArray<WritingContainer>> ListWritersAsync(
        RuntimeTask task, DataDirectory[] directories, CancellationToken ct)
    {
        if (directories.Length == 0)
            return [];
        // The engine's filter matches a volume's name, a bind mount's source, and a mount's target.
        var names = directories.SelectMany(data => new[]
        {
            data.Mount.Source, data.Location().Source, MountPaths.HostPathOf(data.Mount),
            MountSources.Normalize(data.Mount.Target),
        });
        var filters = Filters.Of(("volume", [.. names.OfType<string>().Distinct()]));
        var listed = await client.QueryContainersAsync(new() { All = true, Filters = filters }, ct);
        var byTask = listed.ToLookup(container => ObservationReader.Read(container, cluster)?.TaskId);
        var ofOtherTasks = byTask.Where(owner => owner.Key is { } id && id != task.TaskId).SelectMany(owner => owner);
        // A stopped container only delays the first task, so that it never takes a working service down.
        var unused = Array.FindAll(directories, data => !ofOtherTasks.Any(other => Writes(other, data)));
        var found = ImmutableArray.CreateBuilder<WritingContainer>();
        foreach (var other in byTask[null].Where(
            container => (IsRunning(container) ? directories : unused).Any(data => Writes(container, data))))
        {
            var details = await client.RequestAsync(
                (docker, token) => docker.Containers.InspectContainerAsync(other.ID, token), ct);
            var startsWithEngine = details.HostConfig?.RestartPolicy?.Name == Engine.RestartPolicyKind.Always;
            var name = ObservationReader.NameOf(other);
            // The image creates an anonymous volume even if its configuration names another data directory.
            var mounts = (other.Mounts ?? [])
                .Where(mount => mount.RW && !VolumeInventory.IsAnonymous(mount.Name ?? ""));
            if (IsRunning(other) || startsWithEngine)
                found.Add(new()
                {
                    Facts = FactsReader.Read(details, name) ?? new() { Name = name },
                    Mounts = [.. mounts.Select(mount => MountOf(mount, details, directories))],
                });
        }
        return found.ToImmutable();
    }

    private static bool Writes(Engine.ContainerListResponse container, DataDirectory data) => (container.Mounts ?? [])
        .Any(mount => mount.RW && (HasSameSource(mount, data.Mount) || mount.Source == data.Location().Source));

    private static bool Overlap(DataDirectory one, DataDirectory other)
    {
        var (first, second) = (one.Location(), other.Location());
        return MountSources.Overlap(first.Source + first.Path, second.Source + second.Path);
    }

    private static Mount MountOf(
        Engine.MountPoint mount, Engine.ContainerInspectResponse details, DataDirectory[] directories)
    {
        if (Array.Find(directories, data => HasSameSource(mount, data.Mount))?.Mount is not { } taskMount)
            return new() { Type = MountType.Bind, Source = mount.Source, Target = mount.Destination };
        // The task's own volume keeps its definition, which may bind a host path.
        var subpath = (details.HostConfig?.Mounts ?? [])
            .FirstOrDefault(request => request.Target?.TrimEnd('/') == mount.Destination)?.VolumeOptions?.Subpath;
        var volume = (taskMount.Volume ?? new()) with { Subpath = subpath ?? "" };
        return taskMount with { Target = mount.Destination, Volume = volume };
    }

    private static bool HasSameSource(Engine.MountPoint mount, Mount taskMount) =>
        mount.Name == taskMount.Source || mount.Source == MountPaths.HostPathOf(taskMount);

    private static bool IsRunning(Engine.ContainerListResponse container) =>
        container.State is "running" or "paused" or "restarting";

    private static RuntimeException WaitingFor(string name, string conflict) =>
        RuntimeException.Pending($"container {name} {conflict}: stop and remove it on this node (docker rm {name})");
}
