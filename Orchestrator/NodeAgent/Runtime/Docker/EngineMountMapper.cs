using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class EngineMountMapper
{
    private static readonly Version CreateMountpointApi = new(1, 42);
    private static readonly Version ReadOnlyRecursionApi = new(1, 44);
    public static readonly Version SubpathApi = new(1, 45);

    /// <exception cref="RuntimeException">Rejected: this engine would ignore an option of the mount</exception>
    public static Engine.Mount Map(Mount mount, Version api)
    {
        RequireSupport(mount, api);
        return new Engine.Mount
        {
            Type = Name(mount.Type),
            Source = mount.Source,
            Target = mount.Target,
            ReadOnly = mount.ReadOnly,
            BindOptions = mount.Bind is { } bind ? Map(bind) : null,
            VolumeOptions = mount.Volume is { } volume ? Map(volume) : null,
            TmpfsOptions = mount.Tmpfs is { } tmpfs
                ? new Engine.TmpfsOptions { SizeBytes = tmpfs.SizeBytes, Mode = tmpfs.Mode }
                : null,
        };
    }

    /// <summary>Older engines create a missing source only for a mount in the syntax of <c>-v</c>.</summary>
    /// <returns>null if the mount does not need that syntax, or cannot be written in it</returns>
    public static string? AsBind(Mount mount, Version api) => api < CreateMountpointApi
        && mount.Bind is { CreateMountpoint: true, NonRecursive: false, ReadOnlyForceRecursive: false } bind
        && !(mount.Source + mount.Target).Contains(':')
            ? $"{mount.Source}:{mount.Target}:{(mount.ReadOnly ? "ro" : "rw")}"
                + (bind.Propagation.Length > 0 ? $",{bind.Propagation}" : "")
            : null;

    /// <summary>Engines accept most flags of a tmpfs only in the syntax of <c>--tmpfs</c>.</summary>
    /// <returns>the options in that syntax; null if the mount has no flags</returns>
    public static string? AsTmpfs(Mount mount) => mount.Tmpfs is { Flags: not null } tmpfs
        ? tmpfs.Flags + (tmpfs.SizeBytes > 0 ? $",size={tmpfs.SizeBytes}" : "")
            + (tmpfs.Mode > 0 ? $",mode={Convert.ToString(tmpfs.Mode, 8)}" : "") + (mount.ReadOnly ? ",ro" : "")
        : null;

    private static Engine.BindOptions Map(BindOptions bind) => new()
    {
        Propagation = bind.Propagation,
        NonRecursive = bind.NonRecursive,
        CreateMountpoint = bind.CreateMountpoint,
        ReadOnlyNonRecursive = bind.ReadOnlyNonRecursive,
        ReadOnlyForceRecursive = bind.ReadOnlyForceRecursive,
    };

    private static Engine.VolumeOptions Map(VolumeOptions volume) => new()
    {
        NoCopy = volume.NoCopy,
        Labels = volume.Labels,
        Subpath = volume.Subpath,
        DriverConfig = volume.Driver is { } driver
            ? new Engine.Driver { Name = driver.Name, Options = driver.Options }
            : null,
    };

    private static void RequireSupport(Mount mount, Version api)
    {
        if (mount.Volume is { Subpath.Length: > 0 } && api < SubpathApi)
            throw TooOld(mount, "volume-subpath", SubpathApi, api);
        if (mount.Bind is { CreateMountpoint: true } && api < CreateMountpointApi)
            throw TooOld(mount, "bind-create-src", CreateMountpointApi, api);
        if (mount.Bind is { ReadOnlyForceRecursive: true } && api < ReadOnlyRecursionApi)
            throw TooOld(mount, "bind-recursive=readonly", ReadOnlyRecursionApi, api);
    }

    private static RuntimeException TooOld(Mount mount, string option, Version needed, Version api) => new(
        RuntimeFailure.Rejected,
        $"mount at {mount.Target}: {option} requires Docker engine API {needed}, but this node has API {api}");

    private static string Name(MountType type) => type switch
    {
        MountType.Bind => "bind",
        MountType.Volume => "volume",
        MountType.Tmpfs => "tmpfs",
    };
}
