using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>A volume that was created for one task, and its place on the host.</summary>
/// <param name="MountPoints">the targets of the mounts inside it, relative to it</param>
/// <param name="IsStated">the spec has a mount without a name there</param>
internal sealed record LocatedImageVolume(ImageVolume Volume, string Directory, string[] MountPoints, bool IsStated);

/// <summary>Reads the anonymous volumes of a container from its inspection.</summary>
internal static class AnonymousVolumes
{
    /// <summary>A file system's clock lags behind the engine's by a few milliseconds.</summary>
    private static readonly TimeSpan ClockLag = TimeSpan.FromMilliseconds(50);

    /// <summary>The volumes that end with the container, unless they are kept or another one uses them.</summary>
    public static IEnumerable<Engine.MountPoint> Of(Engine.ContainerInspectResponse container) =>
        (container.Mounts ?? []).Where(mount => IsAnonymous(mount)
            && StatedMounts(container).All(stated => stated.Source != mount.Name || TaskVolumes.IsOwn(stated)));

    public static bool IsAnonymous(Engine.MountPoint mount) =>
        mount is { Type: "volume", Name: not null, Destination: not null } && VolumeInventory.IsAnonymous(mount.Name);

    /// <summary>Leaves out the volumes of other containers.</summary>
    public static IEnumerable<LocatedImageVolume> OfImage(Engine.ContainerInspectResponse container, string nameInPod)
    {
        foreach (var mount in Of(container))
        {
            var path = MountSources.Normalize(mount.Destination!);
            var isStated = StatedTargets(container).Contains(path);
            if (!isStated && !TaskVolumes.IsOwn(container, mount) && IsInherited(container, mount))
                continue;
            var targets = container.Mounts!.Select(inner => inner.Destination)
                .Concat(container.HostConfig?.Tmpfs?.Keys ?? []);
            yield return new(
                new() { Path = path, EngineName = mount.Name!, Container = nameInPod, ImageId = container.Image ?? "" },
                mount.Source ?? "",
                [
                    .. targets.Where(target => IsInside(target, path))
                        .Select(target => MountSources.Normalize(target!)[(path.Length + 1)..]),
                ],
                isStated);
        }
    }

    /// <summary>Normalized, and without the mounts that the agent has added for the image's volumes.</summary>
    public static IEnumerable<string> StatedTargets(Engine.ContainerInspectResponse container) =>
        StatedMounts(container).Where(mount => !TaskVolumes.IsOfImage(mount))
            .Select(mount => MountSources.Normalize(mount.Target ?? ""));

    private static IList<Engine.Mount> StatedMounts(Engine.ContainerInspectResponse container) =>
        container.HostConfig?.Mounts ?? [];

    private static bool IsInside(string? target, string parent) =>
        MountSources.Normalize(target ?? "").StartsWith($"{parent}/", StringComparison.Ordinal);

    /// <summary>A volume from <c>--volumes-from</c> is older than the container.</summary>
    private static bool IsInherited(Engine.ContainerInspectResponse container, Engine.MountPoint mount) =>
        container.HostConfig?.Binds?.Any(bind => bind.StartsWith($"{mount.Name}:", StringComparison.Ordinal)) == true
        || (container.HostConfig?.VolumesFrom is [_, ..]
            && !(VolumeWriteCheck.CreationTimeOf(mount.Source ?? "") > container.Created - ClockLag));
}
