
namespace Orchestrator.Control.Volumes.Paths;

/// <summary>One replica's mount of a host path, also through a volume that binds a directory.</summary>
/// <param name="Source">normalized, with its templates</param>
/// <param name="Path">the source for that replica</param>
public sealed record HostMount(Mount Mount, string Source, string Path)
{
    /// <summary>Writable mounts come first, because messages name the first path.</summary>
    public static IEnumerable<HostMount> AllOf(ServiceSpec spec, int slot = 1) => !spec.Template.HasMounts()
        ? []
        : spec.Template.AllMounts().OrderBy(mount => mount.ReadOnly).Select(mount => Of(spec, slot, mount))
            .OfType<HostMount>();

    /// <returns>null for other mounts</returns>
    public static HostMount? Of(ServiceSpec spec, int slot, Mount mount) => MountPaths.HostPathOf(mount) is { } source
        ? new(mount, source, MountSources.Normalize(VolumeMounts.TryExpand(source, spec, new(""), slot) ?? source))
        : null;

    public HostPath ToHostPath() => new() { Source = Path, IsWritable = !Mount.ReadOnly };

    /// <summary>A system directory, which monitoring tools mount, is not bound by a path inside it.</summary>
    public bool IsBoundBy(Volume copy, MountValues values) =>
        values.Content != MountContent.System || copy.HostPath!.Source == Source;

    /// <summary>The record of a project path with a template stands for the folders of all replicas.</summary>
    public bool Reaches(Volume copy) =>
        copy.HostPath!.Source == Source || MountSources.Overlap(copy.HostPath.Source, Path);
}
