using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Emulates volume subpaths for engines before API 1.45. <see cref="VolumeSubpaths"/> mounts each subpath on
/// the host, and the container gets a bind mount of that mount point. The whole volume is also mounted below a masked
/// directory, so that the engine counts it as in use. Pure.</summary>
internal static class SubpathMounts
{
    private const string Hidden = "/dev/.swarmnet-volumes";

    /// <summary>Setting masked paths replaces the defaults, so this repeats those of Engine 20.10 to 25.</summary>
    private static readonly ImmutableArray<string> Masked =
    [
        "/proc/acpi", "/proc/asound", "/proc/interrupts", "/proc/kcore", "/proc/keys", "/proc/latency_stats",
        "/proc/sched_debug", "/proc/scsi", "/proc/timer_list", "/proc/timer_stats", "/sys/devices/virtual/powercap",
        "/sys/firmware", Hidden,
    ];

    public static bool IsSubpath(Mount mount) =>
        mount is { Type: MountType.Volume, Source.Length: > 0, Volume.Subpath.Length: > 0 };

    public static bool AreEmulated(RuntimeTask task, Version api) =>
        api < EngineMountMapper.SubpathApi && task.Container.Mounts.Any(IsSubpath);

    /// <param name="staging">the directory with the subpaths' mount points on the host, named 0, 1, and so on</param>
    public static Engine.CreateContainerParameters Map(RuntimeTask task, Version api, string staging)
    {
        var subpaths = task.Container.Mounts.Where(IsSubpath).ToArray();
        var binds = subpaths.Select((mount, index) => new Mount
        {
            Type = MountType.Bind, Source = $"{staging}/{index}", Target = mount.Target, ReadOnly = mount.ReadOnly,
        });
        var maskedMounts = subpaths.Select((mount, index) => mount with
        {
            Target = $"{Hidden}/{index}", ReadOnly = true, Volume = mount.Volume! with { Subpath = "", NoCopy = true },
        });
        var container = task.Container with
        {
            Mounts = [.. task.Container.Mounts.RemoveAll(IsSubpath), .. binds, .. maskedMounts],
        };
        var body = ContainerMapper.Map(task with { Container = container }, api);
        body.HostConfig!.MaskedPaths = [.. Masked];
        return body;
    }
}
