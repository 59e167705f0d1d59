using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Describes how a deployed stack mounts its project paths: mount sources that are relative to the Compose
/// file, such as <c>./data</c>. Each is deployed as a bind mount, a volume, or an upload (a secret that contains the
/// local files). <see cref="PathNames"/> names the volume or secret after the path: <c>STACK_path.data</c> in general,
/// <c>STACK_file.data</c> for a single file's volume, and <c>STACK_empty.data</c> for an empty upload.</summary>
/// <param name="volumes">the names of the namespace's volumes; null if the caller may not list them</param>
internal sealed class DeployedPaths(
    string stack, BoundPathsDto pins, List<ServiceSpecDto> services, IEnumerable<string>? volumes)
{
    private readonly HashSet<string> _mountSources =
        [.. services.SelectMany(spec => spec.Mounts()).Select(mount => mount.Source ?? "")];

    private readonly HashSet<string> _volumes = [.. volumes ?? []];

    private readonly bool _knowsAllVolumes = volumes is not null;

    private readonly ILookup<string?, (string? Service, FileTargetDto Target)> _uploadsBySecret = (
        from spec in services
        from container in spec.TaskTemplate.Containers()
        from secret in container.Secrets ?? []
        where IsUpload(secret)
        select (spec, secret))
        .ToLookup(upload => upload.secret.SecretName, upload => (upload.spec.Name, upload.secret.File!));

    /// <summary>The bind mounts that pin their services to a node.</summary>
    public BoundPathsDto Pins => pins;

    public bool HasUploadsOrVolumes => _uploadsBySecret.Count > 0 || MountedVolumePaths.Any();

    public bool HasServices => services.Count > 0;

    /// <summary>The path table's entries for volumes. An entry ends when its volume is removed.</summary>
    public IReadOnlyList<RecordedPathDto> RecordedVolumes => field ??=
    [
        .. from entry in pins.Recorded ?? []
           where entry.VolumePath.Length > 0 && (!_knowsAllVolumes || ReachesVolume(entry.VolumePath))
           select entry,
    ];

    /// <summary>The path table's entries for the bind mounts that the services have.</summary>
    public IEnumerable<RecordedPathDto> RecordedBinds => (pins.Recorded ?? [])
        .Where(entry => entry.VolumePath.Length == 0 && (IsMounted(entry.Source) || IsMounted(entry.Source + "/")));

    /// <summary>The paths after which the stack's volumes are named, from the mounts, names and table.</summary>
    public IEnumerable<string> KnownVolumePaths =>
        MountedVolumePaths.Union(DecodedVolumePaths).Union(RecordedVolumes.Select(entry => entry.VolumePath));

    private IEnumerable<string> MountedVolumePaths => VolumePathsIn(services);

    private List<string> DecodedVolumePaths => field ??=
        [.. _volumes.Order(StringComparer.Ordinal).Select(name => PathNames.Decode(stack, name)).OfType<string>()];

    public static IEnumerable<string> VolumePathsIn(IEnumerable<ServiceSpecDto> specs) =>
        specs.SelectMany(spec => spec.Mounts())
            .Select(mount => mount.VolumeOptions?.Labels?.GetValueOrDefault(UploadNames.PathLabel)).OfType<string>();

    public static bool IsUpload(SecretReferenceDto secret) =>
        secret.File?.Name?.StartsWith(UploadNames.Target, StringComparison.Ordinal) == true;

    public bool HasService(string name) => services.Exists(spec => spec.Name == name);

    // Queries by the name of a volume.

    /// <summary>Whether the volume exists, even if no service mounts it.</summary>
    public bool HasVolume(string volume) => _volumes.Contains(volume) || IsMounted(volume);

    public bool IsMounted(string volume) => _mountSources.Contains(volume);

    public IEnumerable<string?> NamesOfServicesWriting(string volume) => services
        .Where(spec => spec.Mounts().Any(mount => mount.Source == volume && !mount.ReadOnly)).Select(spec => spec.Name);

    // Queries by or for a project path.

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
    public List<string> OverlappingVolumePaths(IReadOnlyCollection<string> paths)
    {
        var candidates = paths.SelectMany(PathNames.WithParents).Union(MountedVolumePaths).Union(DecodedVolumePaths);
        return [.. candidates.Where(HasVolumeForPath).Where(path => paths.Any(own => PathNames.Overlap(own, path)))];
    }

    /// <summary>Finds the plan's project paths that are already deployed as bind mounts. A deployed spec has only the
    /// absolute source, which may come from another checkout. If the plan does not have that source, the path table
    /// names it in this checkout. Otherwise it is matched by its suffix: <c>./data</c> matches <c>/srv/shop/data</c>.
    /// </summary>
    public IEnumerable<BoundPathDto> BindMounts(StackPlan plan)
    {
        var plannedSources = plan.Services.SelectMany(service => service.Spec.Mounts())
            .Select(mount => mount.Source).ToHashSet();
        return
            from spec in services
            from mount in spec.Mounts()
            where mount is { Type: "bind", Source: not null }
            let path = plannedSources.Contains(mount.Source)
                ? plan.ProjectPaths.GetValueOrDefault(mount.Source!)
                : RecordedNameOf(mount.Source!, plan.Folder) ?? MatchBySuffix(plan, spec.Name, mount)
            where path is not null
            select new BoundPathDto
            {
                Service = spec.Name!, Source = mount.Source!.TrimEnd('/'), Name = path, Writable = !mount.ReadOnly,
            };
    }

    /// <summary>A match by suffix is a guess. It contradicts the path table if <c>./live/data</c> has become
    /// <c>./data</c>, but the Compose file is not in a folder <c>live</c>.</summary>
    /// <param name="matched">one of the <see cref="BindMounts"/></param>
    /// <returns>the recorded path; null unless it contradicts the planned source</returns>
    public string? ContradictingPath(BoundPathDto matched, string plannedSource) => RecordedBinds
        .FirstOrDefault(entry => entry.Source == matched.Source && entry.Path != matched.Name
            && !StackPaths.Normalize(plannedSource).EndsWith(SuffixOf(entry.Path), StringComparison.Ordinal))?.Path;

    private string? RecordedNameOf(string source, string folder) => RecordedBinds
        .FirstOrDefault(entry => entry.Source == source.TrimEnd('/') && PathSpelling.IsValidIn(folder, entry))?.Path;

    /// <summary>The path that is planned at the same mount target wins, then the longest suffix, else null.</summary>
    private static string? MatchBySuffix(StackPlan plan, string? service, MountDto deployed) => (
        from candidate in CandidatePaths(plan, service, deployed.Target!)
        let suffix = SuffixOf(candidate.Path)
        where deployed.Source!.TrimEnd('/').EndsWith(suffix, StringComparison.Ordinal)
        where candidate.HasSameTarget || suffix.Length > 0 // an empty suffix would match every path
        orderby candidate.HasSameTarget descending, suffix.Length descending
        select candidate.Path).FirstOrDefault();

    /// <summary>The project paths that a deployed mount may stand for: each planned path, its parents, and a subfolder.
    /// For example, if <c>./app</c> is planned at /srv, a mount at /srv/logs may be <c>./app/logs</c>.</summary>
    private static IEnumerable<(string Path, bool HasSameTarget)> CandidatePaths(
        StackPlan plan, string? service, string deployedTarget)
    {
        foreach (var (source, planned) in plan.ProjectPaths)
        {
            var targets = plan.Services.Where(item => item.Spec.Name == service).SelectMany(item => item.Spec.Mounts())
                .Where(mount => mount.Source == source).Select(mount => mount.Target!).ToList();
            var subfolders = targets.Select(target => PathNames.RelativePath(target, deployedTarget))
                .OfType<string>().Select(subfolder => Path.Join(planned, subfolder));
            foreach (var path in PathNames.WithParents(planned).Union(subfolders))
                yield return (path, path == planned && targets.Contains(deployedTarget));
        }
    }

    /// <summary><c>./../app/data</c> becomes <c>/app/data</c>.</summary>
    private static string SuffixOf(string path) =>
        string.Concat(path.Split('/').SkipWhile(part => part is "." or ".." or "~").Select(part => "/" + part));
}
