using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Records a container's <see cref="NewMount"/>s in a label, which outlasts a restart of the daemon.</summary>
internal static class NewMountLabel
{
    /// <summary>Must precede the creation, which copies the image's files into an empty volume.</summary>
    public static async Task AddAsync(EngineClient client, ImageConfigs images, RuntimeTask task,
        Engine.CreateContainerParameters body, CancellationToken ct)
    {
        var mounts = task.DataMounts.ToList();
        if (task.StartGrace is null || (mounts.Count > 0 && !await MayHaveHealthCheckAsync(images, task.Container, ct)))
            mounts.Clear();
        var targets = new List<string>();
        foreach (var mount in mounts)
            if (await IsEmptyAsync(client, mount, ct) ?? task.StartGrace!.IsFirstOnNode)
                targets.Add(MountSources.Normalize(mount.Target));
        body.Labels!.Remove(LabelNames.NewMounts);
        if (targets.Count > 0)
            body.Labels[LabelNames.NewMounts] = string.Join('\n', targets);
    }

    /// <summary>The anonymous volume at an image's <c>VOLUME</c> is always new.</summary>
    public static ImmutableArray<NewMount> Read(Engine.ContainerInspectResponse details)
    {
        var labelled = ContainerLabels.Find(details.Config?.Labels, LabelNames.NewMounts)?.Split('\n') ?? [];
        var declared = (details.Config?.Volumes?.Keys ?? []).Select(MountSources.Normalize).ToList();
        var stated = AnonymousVolumes.StatedTargets(details);
        return
        [
            .. from mount in details.Mounts ?? []
               where mount is { Destination: not null, Source: not null }
               let target = MountSources.Normalize(mount.Destination!)
               let isDeclared = declared.Contains(target)
               where labelled.Contains(target)
                   || (isDeclared && VolumeInventory.IsAnonymous(mount.Name ?? "") && !stated.Contains(target))
               select new NewMount(target, mount.Source!) { IsDeclared = isDeclared },
        ];
    }

    /// <summary>The image of a tag is not inspected, because each task would need a call of its own.</summary>
    private static async Task<bool> MayHaveHealthCheckAsync(
        ImageConfigs images, ContainerSpec container, CancellationToken ct) => container.Health?.Test is [var kind, ..]
        ? kind != "NONE"
        : !ImageName.IsImmutable(container.Image)
            || await images.FindAsync(container.Image, engineName: null, ct) is not { HasHealthCheck: false };

    /// <returns>null if the files cannot be seen before the start, as on NFS or with a volume plugin</returns>
    private static async Task<bool?> IsEmptyAsync(EngineClient client, Mount mount, CancellationToken ct)
    {
        var directory = MountPaths.HostPathOf(mount);
        if (directory is null)
        {
            if (await client.FindVolumeAsync(mount.Source, ct) is not { } volume)
                return VolumeDrivers.IsLocal(mount.Volume?.Driver) ? true : null;
            if (!Directory.Exists(volume.Mountpoint) || volume.Driver != "local"
                || volume.Options?.ContainsKey("device") == true)
                return null;
            directory = volume.Mountpoint;
        }
        // On another thread, because a network file system may hang.
        return await Task.Run(() => NewMount.IsEmpty(Path.Join(directory, mount.Volume?.Subpath)), ct).WaitAsync(ct);
    }
}
