using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Describes how a deployed stack mounts its project paths: mount sources that are relative to the Compose
/// file, such as <c>./data</c>. Each is deployed as a bind mount, a volume, or an upload (a secret that contains the
/// local files). <see cref="PathNames"/> names the volume or secret after the path: <c>STACK_path.data</c> in general,
/// <c>STACK_file.data</c> for a single file's volume, and <c>STACK_empty.data</c> for an empty upload.</summary>
internal sealed class DeployedPaths(string stack, ProjectStateDto project)
{
    private readonly HashSet<string> _mountSources =
        [.. project.Services.SelectMany(service => service.Spec.Mounts()).Select(mount => mount.Source ?? "")];

    private readonly HashSet<string> _volumes = [.. project.Volumes ?? []];

    private readonly ILookup<string?, (string? Service, FileTargetDto Target)> _uploadsBySecret = (
        from spec in project.Services.Select(service => service.Spec)
        from container in spec.TaskTemplate.Containers()
        from secret in container.Secrets ?? []
        where IsUpload(secret)
        select (spec, secret))
        .ToLookup(upload => upload.secret.SecretName, upload => (upload.spec.Name, upload.secret.File!));

    public bool HasUploadsOrVolumes => NamedPaths.Exists(MountsUploadOrVolume) || _uploadsBySecret.Count > 0;

    public bool HasServices => project.Services.Count > 0;

    /// <summary>The path table's entries for volumes. An entry ends when its volume is removed.</summary>
    public List<RecordedPathDto> RecordedVolumes => field ??= (project.Paths.Recorded ?? [])
        .Where(entry => entry.VolumePath.Length > 0 && (project.Volumes is null || ReachesVolume(entry.VolumePath)))
        .ToList();

    /// <summary>The paths after which the stack's volumes are named, from the mounts, names and table.</summary>
    public IEnumerable<string> KnownVolumePaths => NamedPaths.Union(RecordedVolumes.Select(entry => entry.VolumePath));

    private List<string> NamedPaths => field ??= VolumePathsIn(project.Services.Select(service => service.Spec))
        .Union(_volumes.Order(StringComparer.Ordinal).Select(name => PathNames.Decode(stack, name)).OfType<string>())
        .ToList();

    public static IEnumerable<string> VolumePathsIn(IEnumerable<ServiceSpecDto> specs) =>
        specs.SelectMany(spec => spec.Mounts())
            .Select(mount => mount.VolumeOptions?.Labels?.GetValueOrDefault(UploadNames.PathLabel)).OfType<string>();

    public static bool IsUpload(SecretReferenceDto secret) =>
        secret.File?.Name?.StartsWith(UploadNames.Target, StringComparison.Ordinal) == true;

    /// <summary>Whether the volume exists, even if no service mounts it.</summary>
    public bool HasVolume(string volume) => _volumes.Contains(volume) || IsMounted(volume);

    public bool IsMounted(string volume) => _mountSources.Contains(volume);

    public IEnumerable<string?> NamesOfServicesWriting(string volume) => project.Services.Select(one => one.Spec)
        .Where(spec => spec.Mounts().Any(mount => mount.Source == volume && !mount.ReadOnly)).Select(spec => spec.Name);

    public bool HasVolumeForPath(string path) => VolumeOf(path) is not null;

    /// <returns>the name of the path's own volume; null if none exists</returns>
    public string? VolumeOf(string path) => Array.Find(PathNames.VolumesOf(stack, path), HasVolume);

    /// <summary>Whether the path, a parent or a child has a volume.</summary>
    public bool ReachesVolume(string path) => OverlappingVolumePaths([path]).Count > 0;

    /// <param name="service">null for all services</param>
    public IEnumerable<FileTargetDto> UploadsOf(string path, string? service = null) =>
        _uploadsBySecret[PathNames.VolumeOrSecretOf(stack, path)]
            .Where(upload => service is null || upload.Service == service).Select(upload => upload.Target);

    /// <summary>Whether a deployed service mounts the path's own upload or volume.</summary>
    public bool MountsUploadOrVolume(string path) => UploadsOf(path).Any()
        || IsMounted(PathNames.VolumeOrSecretOf(stack, path)) || IsMounted(PathNames.FileVolumeOf(stack, path))
        || _uploadsBySecret.Contains(PathNames.EmptyFolderOf(stack, path));

    /// <summary>The project paths that have a volume, and equal, contain or lie inside one of the given ones.</summary>
    public List<string> OverlappingVolumePaths(IReadOnlyCollection<string> paths) => paths
        .SelectMany(PathNames.WithParents).Union(NamedPaths)
        .Where(path => paths.Any(own => PathNames.Overlap(own, path)) && HasVolumeForPath(path)).ToList();
}
