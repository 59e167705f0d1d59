using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class MountMapper
{
    public static Mount FromDto(MountDto dto)
    {
        if (dto.ImageOptions is not null || dto.ClusterOptions is not null)
            throw ApiException.NotImplemented(
                $"ContainerSpec.Mounts: mount {dto.Target}: ImageOptions and ClusterOptions are not available");
        return new Mount
        {
            Type = ApiEnums.MountTypeOf(dto.Type, "ContainerSpec.Mounts.Type"),
            Source = dto.Source ?? "",
            Target = dto.Target ?? "",
            ReadOnly = dto.ReadOnly,
            Bind = dto.BindOptions is { } bind ? Bind(bind) : null,
            Volume = dto.VolumeOptions is { } volume ? Volume(volume) : null,
            Tmpfs = dto.TmpfsOptions is { } tmpfs ? Tmpfs(tmpfs) : null,
        };
    }

    public static MountDto ToDto(Mount mount) => new()
    {
        Type = Wire.Name(mount.Type),
        Source = Wire.OrNull(mount.Source),
        Target = Wire.OrNull(mount.Target),
        ReadOnly = mount.ReadOnly,
        BindOptions = mount.Bind is { } bind ? Bind(bind) : null,
        VolumeOptions = mount.Volume is { } volume ? Volume(volume) : null,
        TmpfsOptions = mount.Tmpfs is { } tmpfs ? Tmpfs(tmpfs) : null,
    };

    private static TmpfsOptions Tmpfs(TmpfsOptionsDto dto) => new()
    {
        SizeBytes = dto.SizeBytes,
        Mode = dto.Mode,
        Flags = dto.Options is [_, ..]
            ? string.Join(',', dto.Options.Select(option => string.Join('=', option ?? [])))
            : null,
    };

    private static TmpfsOptionsDto Tmpfs(TmpfsOptions tmpfs) => new()
    {
        SizeBytes = tmpfs.SizeBytes,
        Mode = tmpfs.Mode,
        Options = tmpfs.Flags?.Split(',').Select(flag => flag.Split('=')).ToList(),
    };

    private static BindOptions Bind(BindOptionsDto dto) => new()
    {
        Propagation = dto.Propagation ?? "",
        NonRecursive = dto.NonRecursive,
        CreateMountpoint = dto.CreateMountpoint,
        ReadOnlyNonRecursive = dto.ReadOnlyNonRecursive,
        ReadOnlyForceRecursive = dto.ReadOnlyForceRecursive,
    };

    private static BindOptionsDto Bind(BindOptions bind) => new()
    {
        Propagation = Wire.OrNull(bind.Propagation),
        NonRecursive = bind.NonRecursive,
        CreateMountpoint = bind.CreateMountpoint,
        ReadOnlyNonRecursive = bind.ReadOnlyNonRecursive,
        ReadOnlyForceRecursive = bind.ReadOnlyForceRecursive,
    };

    private static VolumeOptions Volume(VolumeOptionsDto dto) => new()
    {
        NoCopy = dto.NoCopy,
        Labels = Wire.Strings(dto.Labels),
        Subpath = dto.Subpath ?? "",
        Driver = dto.DriverConfig is { } driver ? TaskTemplateMapper.Driver(driver) : null,
    };

    private static VolumeOptionsDto Volume(VolumeOptions volume) => new()
    {
        NoCopy = volume.NoCopy,
        Labels = Wire.OrNull(volume.Labels),
        Subpath = Wire.OrNull(volume.Subpath),
        DriverConfig = volume.Driver is { } driver ? TaskTemplateMapper.Driver(driver) : null,
    };
}
