using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>A mount of a named volume whose directory this daemon can reach.</summary>
/// <param name="NeedsMode">the volume is new, and must become world-writable</param>
/// <param name="NeedsGroup">the volume must be owned by the task's fsGroup</param>
internal sealed record HostVolume(Mount Mount, string Directory, bool NeedsMode, bool NeedsGroup = false);

/// <summary>Applies Kubernetes' fsGroup and the world-writable mode to the host directories of volumes.</summary>
/// <remarks>It makes no engine call for a task that needs no group, mode or subpath.</remarks>
internal sealed class VolumeSetup(EngineClient client)
{
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(50);

    public static bool IsNeeded(RuntimeTask task) => task.Container.Mounts.Any(mount => IsNeeded(task, mount));

    /// <summary>Runs before the container is created. Creates missing volumes, as the engine would.</summary>
    /// <returns>the volumes to set up; omits those with a plugin or driver options, which are not mounted yet</returns>
    /// <exception cref="RuntimeException">Rejected: a directory that must be changed is inaccessible</exception>
    public async Task<ImmutableArray<HostVolume>> LocateAsync(RuntimeTask task, CancellationToken ct)
    {
        var located = ImmutableArray.CreateBuilder<HostVolume>();
        foreach (var mount in task.Container.Mounts.Where(mount => IsNeeded(task, mount)))
        {
            var needsChange = NeedsGroup(task, mount) || ContainerOptions.IsWorldWritable(mount);
            var volume = await FindOrCreateAsync(mount, ct);
            if (volume is not { Driver: "local", Options: null or { Count: 0 } })
            {
                if (needsChange && !mount.IsScratch())
                    task.Notify($"volume {EngineNames.DisplayName(mount.Source)} keeps its group and mode, because "
                        + "it has driver options or another driver than local");
            }
            else if (Directory.Exists(volume.Mountpoint))
                located.Add(new HostVolume(mount, volume.Mountpoint, NeedsMode(mount, volume),
                    NeedsGroup(task, mount) || MustReapplyGroup(task, mount, volume.Mountpoint)));
            else if (needsChange)
                throw RuntimeException.Rejected(
                    $"cannot set the group or mode of volume {EngineNames.DisplayName(mount.Source)}: "
                    + $"swarmnet cannot reach {volume.Mountpoint}: run it as root on the engine's host");
        }
        return located.ToImmutable();
    }

    /// <summary>Runs after the container's creation, which gives an empty volume the image's owner and mode.</summary>
    public static async Task ApplyAsync(RuntimeTask task, ImmutableArray<HostVolume> volumes, CancellationToken ct)
    {
        foreach (var (mount, directory, _, _) in volumes.Where(volume => volume.NeedsMode))
            FileErrors.OrThrow(() => VolumeOwnership.MakeWorldWritable(directory), e => CannotSetMode(mount, e));
        foreach (var (mount, directory, _, _) in volumes.Where(volume => volume.NeedsGroup))
            await VolumeOwnership.ApplyGroupAsync(
                directory, EngineNames.DisplayName(mount.Source), task.Privileges.FsGroup!.Value, ct);
    }

    /// <summary>Treats a created container's anonymous volumes like new named ones, for which they stand in.</summary>
    public async Task ApplyToAnonymousAsync(RuntimeTask task, string containerId, CancellationToken ct)
    {
        var created = (await client.FindContainerAsync(containerId, ct))?.Mounts ?? [];
        var volumes =
            from mount in task.Container.Mounts
            where mount is { Type: MountType.Volume, Source: "" }
            join point in created on MountSources.Normalize(mount.Target) equals point.Destination
            where Directory.Exists(point.Source)
            select new HostVolume(
                mount, point.Source!, ContainerOptions.IsWorldWritable(mount), NeedsGroup(task, mount));
        await ApplyAsync(task, [.. volumes], ct);
    }

    private static bool IsNeeded(RuntimeTask task, Mount mount) =>
        mount is { Type: MountType.Volume, Source.Length: > 0 }
        && (NeedsGroup(task, mount) || ContainerOptions.IsWorldWritable(mount) || SubpathMounts.IsSubpath(mount)
            || task is { Pod: not null, Privileges.FsGroup: not null });

    private static bool NeedsGroup(RuntimeTask task, Mount mount) =>
        task.Privileges.FsGroup is not null && !mount.ReadOnly;

    /// <summary>Docker gives an empty volume the image's owner and group, even if it is mounted read-only.</summary>
    private static bool MustReapplyGroup(RuntimeTask task, Mount mount, string directory) =>
        task is { Pod: not null, Privileges.FsGroup: { } group }
        && FileErrors.OrThrow(() => VolumeOwnership.IsEmptyWithGroup(directory, group), e => CannotSetMode(mount, e));

    /// <summary>Checks the volume's own label, because the engine adds no label to an existing volume.</summary>
    private static bool NeedsMode(Mount mount, Engine.VolumeResponse volume) =>
        ContainerOptions.IsWorldWritable(mount)
        && ContainerLabels.Find(volume.Labels, ContainerOptions.WorldWritableLabel) == "true"
        && FileErrors.OrThrow(() => VolumeOwnership.IsNew(volume.Mountpoint), e => CannotSetMode(mount, e));

    private static RuntimeException CannotSetMode(Mount mount, Exception e) => RuntimeException.Rejected(
        $"cannot set the mode of volume {EngineNames.DisplayName(mount.Source)}: {e.Message}", e);

    private async Task<Engine.VolumeResponse> FindOrCreateAsync(Mount mount, CancellationToken ct)
    {
        if (await client.FindVolumeAsync(mount.Source, ct) is { } existing)
            return existing;
        var request = new Engine.VolumesCreateParameters
        {
            Name = mount.Source,
            Driver = mount.Volume?.Driver?.Name ?? "",
            DriverOpts = mount.Volume?.Driver?.Options ?? StringMap.Empty,
            Labels = mount.Volume?.Labels ?? StringMap.Empty,
        };
        return await client.RequestAsync(
            (docker, token) => docker.Volumes.CreateAsync(request, token), CreationTimeout, ct);
    }
}
