using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>
/// Replaces the bind mounts of paths that are relative to the Compose file, because the nodes lack those files.
/// A path that tasks write to becomes a volume, which is populated with the local files. Any other path becomes an
/// upload: a secret that contains the local files and is mounted read-only.
/// </summary>
/// <param name="bindMounts">the bind mounts to replace. Their names are relative paths, such as <c>./data</c></param>
internal sealed class PathUploads(Invocation cli, StackPlan plan, DeployedPaths deployed, List<ProjectMount> bindMounts)
{
    public const string PopulateHint =
        "If the image has these files, remove the mount. If tasks only read them, add :ro. "
        + "If the volume holds data, move the local files away, or mount it by its name with \"external: true\". "
        + "To start again with the local files, remove the service and the volume.";

    private const string KnownPaths = "Project paths:";
    private const string EmptyVolumes = "These paths become volumes:";

    private const string PopulatedVolumes = "These paths become volumes, which get the local files until a task writes "
        + "to them. If tasks only read a path, add :ro.";

    private const string ReadOnlyUploads =
        "These paths are uploaded and mounted read-only. If tasks write to a path, add :rw.";

    private static readonly string[] ConfigurationTargets = ["/etc/", "/usr/local/etc/", "/docker-entrypoint"];

    private readonly List<PathRoot> _roots = []; // the resulting volumes and uploads
    private readonly List<PathMount> _mounts = [];
    private readonly Dictionary<PathRoot, PlannedFile> _secrets = [];
    private readonly List<(PathRoot Root, ComposeProblem Error)> _rejections = [];
    private readonly List<string> _warnings = [];
    private readonly List<ComposeProblem> _errors = [];
    private readonly List<(string Heading, string Path)> _notes = [];

    /// <summary>The paths that are too large or unreadable, for which <see cref="Apply"/> throws.</summary>
    public IEnumerable<PathRoot> Rejected => _rejections.Select(item => item.Root);

    /// <summary>The content of each upload that is sent, by the name of its secret.</summary>
    public IReadOnlyDictionary<string, LocalTree> Trees => _secrets.Where(pair => pair.Value.Request is not null)
        .ToDictionary(pair => pair.Value.Name, pair => pair.Key.Tree);

    /// <summary>Whether a path that is mounted without <c>:ro</c> looks like configuration. Such a path is uploaded,
    /// because a volume would tie its tasks to one node.</summary>
    public static bool IsConfiguration(StackPlan plan, IEnumerable<ProjectMount> writers, LocalTree tree) =>
        tree.HasOnlyText && writers.All(use => !plan.ExplicitlyWritable.Contains(use.Source)
            && (tree.IsFile || IsConfigurationFolder(use.Target, tree)));

    /// <summary>Reads the local files. Changes and prints nothing.</summary>
    public PathUploads Prepare()
    {
        KeepExistingVolumes();
        AddVolumesForWriters();
        foreach (var name in bindMounts.Select(use => use.Name).Distinct().Where(name => EnclosingVolume(name) is null))
            _roots.Add(new PathRoot(plan.Name, name, Read(name), Volume: null));
        _mounts.AddRange(bindMounts.SelectMany(MountsFor));
        foreach (var group in _mounts.GroupBy(mount => mount.Root))
            if (SecretFor(group.Key, [.. group]) is { } secret)
                _secrets[group.Key] = secret;
        return this;
    }

    /// <exception cref="CliException">a path cannot be uploaded</exception>
    public StackPlan Apply()
    {
        _warnings.ForEach(warning => cli.Error.WriteLine($"Warning: {warning}"));
        ComposeProblem[] errors = [.. _rejections.Select(item => item.Error), .. _errors];
        if (errors.Length > 0)
            throw ComposeFiles.ErrorOf(ExitCode.Usage, errors, areManifests: false);
        foreach (var paths in _notes.GroupBy(note => note.Heading, note => note.Path))
            cli.Error.WriteLine(string.Join("\n  ", paths.Prepend(paths.Key)));
        foreach (var use in bindMounts)
            use.Container.Mounts = [.. use.Container.Mounts!.Where(mount => !ReferenceEquals(mount, use.Mount))];
        foreach (var mount in _mounts)
            mount.AddToContainer(_secrets.GetValueOrDefault(mount.Root)?.Name, OwnerOf(mount));
        var sources = bindMounts.Select(use => use.Source).ToHashSet();
        return plan with
        {
            Secrets = plan.Secrets.AddRange(_secrets.Values),
            PopulatedVolumes =
                [.. _roots.Where(root => root.Tree.HasFiles).Select(root => root.Volume).OfType<string>()],
            ProjectPaths = plan.ProjectPaths.RemoveRange(sources),
            LocalFolders = plan.LocalFolders.RemoveAll(sources.Contains),
        };
    }

    /// <summary>A folder with templates is not read-only configuration, because an entrypoint writes the rendered files
    /// next to them. Templates in a <c>templates</c> folder are the exception.</summary>
    private static bool IsConfigurationFolder(string target, LocalTree tree) =>
        ConfigurationTargets.Any(start => target.StartsWith(start, StringComparison.Ordinal))
        && tree.Templates.All(name => Path.Join(target, name).Contains("/templates/", StringComparison.Ordinal));

    /// <summary>Visits the innermost paths first, because reading a folder skips the volumes inside it.</summary>
    private void KeepExistingVolumes()
    {
        foreach (var name in deployed.OverlappingVolumePaths([.. bindMounts.Select(use => use.Name)])
            .OrderByDescending(PathNames.DepthOf))
        {
            var tree = Read(name);
            if (BecomesUpload(name, tree))
                continue;
            if (deployed.HasVolume(PathNames.FileVolumeOf(plan.Name, name)))
                AddVolume(name, tree, isFile: true);
            else if (!tree.IsFile) // ignore a folder volume that was created while this file was missing
                AddVolume(name, tree, isFile: false);
        }
    }

    /// <summary>Visits the outermost paths first, because a nested path shares the volume that encloses it.</summary>
    private void AddVolumesForWriters()
    {
        foreach (var writers in bindMounts.Where(use => !use.Mount.ReadOnly).GroupBy(use => use.Name)
            .OrderBy(group => PathNames.DepthOf(group.Key)))
        {
            if (EnclosingVolume(writers.Key) is not null)
                continue;
            var tree = Read(writers.Key);
            if (!IsConfiguration(plan, writers, tree) && !writers.All(use => RemainsUpload(use, tree)))
                AddVolume(writers.Key, tree, tree.IsFile);
        }
    }

    /// <summary>A volume's path becomes an upload when all its writers add <c>:ro</c>. The volume is kept.</summary>
    private bool BecomesUpload(string name, LocalTree tree)
    {
        var (mounts, volume) = (bindMounts.FindAll(use => use.Name == name), deployed.VolumeOf(name)!);
        var isWritten = bindMounts.Exists(
            use => !use.Mount.ReadOnly && PathNames.RelativePath(use.Name, name) is not null);
        if (mounts.Count == 0 || isWritten)
            return false;
        if (!deployed.IsMounted(volume)) // an earlier deployment may have converted the path already
            return deployed.UploadsOf(name).Any();
        var writers = deployed.NamesOfServicesWriting(volume).ToList();
        var allWritersAddedRo = writers.Count > 0 && !writers.Except(mounts.Select(use => use.Service.Spec.Name)).Any();
        var nestedWriterNeedsVolume = bindMounts.Exists(use => !use.Mount.ReadOnly
            && PathNames.RelativePath(name, use.Name) is { Length: > 0 } && !deployed.HasVolumeForPath(use.Name));
        if (!tree.HasFiles || !allWritersAddedRo || nestedWriterNeedsVolume)
            return false;
        _warnings.Add($"{name} is now a read-only upload. Volume {volume} keeps what tasks wrote there, and is "
            + "mounted again if you remove :ro");
        return true;
    }

    /// <summary>An uploaded file or empty path stays an upload at this target unless <c>:rw</c> is set.</summary>
    private bool RemainsUpload(ProjectMount use, LocalTree tree) => !plan.ExplicitlyWritable.Contains(use.Source)
        && (!tree.HasFiles || tree.IsFile)
        && deployed.UploadsOf(use.Name).Any(file => file.Name == UploadNames.Target + use.Target);

    private void AddVolume(string name, LocalTree tree, bool isFile) => _roots.Add(new PathRoot(plan.Name, name, tree,
        isFile ? PathNames.FileVolumeOf(plan.Name, name) : PathNames.VolumeOrSecretOf(plan.Name, name)));

    private PathRoot? EnclosingVolume(string name) => _roots
        .Where(root => root.Volume is not null && PathNames.RelativePath(root.Name, name) is not null)
        .MaxBy(root => PathNames.DepthOf(root.Name));

    private IEnumerable<(PathRoot Root, string Relative)> VolumesInside(string name) =>
        from root in _roots.OrderBy(root => root.Name, StringComparer.Ordinal)
        let relative = PathNames.RelativePath(name, root.Name)
        where root.Volume is not null && relative is { Length: > 0 }
        select (root, relative);

    /// <summary>Reads a path's local files. Their location is derived from the closest overlapping mount, because a
    /// path that was moved keeps its old name.</summary>
    private LocalTree Read(string name)
    {
        var use = bindMounts.Where(item => PathNames.Overlap(item.Name, name))
            .MinBy(item => Math.Abs(PathNames.DepthOf(item.Name) - PathNames.DepthOf(name)))!;
        var relative = PathNames.RelativePath(use.Name, name)
            ?? string.Join('/', PathNames.RelativePath(name, use.Name)!.Split('/').Select(_ => ".."));
        return LocalTree.Read(
            cli.Context, Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Join(use.Source, relative))),
            [.. VolumesInside(name).Select(item => item.Relative)]);
    }

    /// <summary>Also mounts the volumes nested in the folder, unless another mount covers their target.</summary>
    private IEnumerable<PathMount> MountsFor(ProjectMount use)
    {
        var outer = EnclosingVolume(use.Name) ?? _roots.First(root => root.Name == use.Name);
        yield return new PathMount(use, outer, use.Target, PathNames.RelativePath(outer.Name, use.Name)!);
        var covered = use.Container.Mounts!.Select(mount => mount.Target!.TrimEnd('/'))
            .Where(target => PathNames.RelativePath(use.Target, target) is { Length: > 0 }).ToList();
        foreach (var (root, relative) in VolumesInside(use.Name))
        {
            var target = Path.Join(use.Target, relative);
            if (!covered.Exists(other => PathNames.RelativePath(other, target) is not null))
                yield return new PathMount(use, root, target, Subpath: "");
        }
    }

    /// <summary>Returns the path's existing secret, a new one with the local files, or null if it needs none.</summary>
    private PlannedFile? SecretFor(PathRoot root, List<PathMount> mounts)
    {
        var (name, tree, location) = (root.Name, root.Tree, mounts[0].Use.Service.Location);
        var secret = PathNames.VolumeOrSecretOf(plan.Name, name);
        var earlier = deployed.UploadsOf(name).Any() ? new PlannedFile(secret, null, location) : null;
        var mayHaveData = root.Volume is not null && deployed.HasVolume(root.Volume);
        AddNoteOrWarning(root, mounts, mayHaveData, isUploaded: earlier is not null);
        if (HasNothingToUpload(root, isUploaded: earlier is not null))
            return earlier;
        // A volume that is already in use without an upload is never populated later.
        if (mayHaveData && earlier is null && deployed.IsInUse(name))
        {
            ReportUnpopulatedVolume(root, location);
            return null;
        }
        mounts.ForEach(mount => mount.AddMountPoints(_mounts));
        if (tree.Pack() is { } bundle)
        {
            if (root.Volume is null && !tree.HasFiles && earlier is null) // a read-only folder that never had files
                secret = PathNames.EmptyFolderOf(plan.Name, name);
            return new(secret, new TaskFileSpecDto { Name = secret, Labels = root.Labels, Data = bundle }, location);
        }
        ReportUploadFailure(root, location, mayHaveData, isUploaded: earlier is not null);
        return earlier;
    }

    /// <summary>Whether the local path is missing or empty, so that any earlier upload is kept.</summary>
    private static bool HasNothingToUpload(PathRoot root, bool isUploaded) => root.Volume is null
        ? isUploaded && root.Tree is { Root: null, Problem: null } // the path does not exist on this host
        : root.Tree.IsEmpty || (isUploaded && !root.Tree.HasFiles);

    private void ReportUnpopulatedVolume(PathRoot root, SourceLocation location)
    {
        var problem = $"the local files in {root.Name} cannot be uploaded: volume {root.Volume} started without files";
        // A folder that is too large or unreadable is usually a developer's own database.
        if (root.Tree.Pack() is null)
            _warnings.Add($"{problem}, and keeps its data. To add files, use swarmnet cp.");
        else if (root.Tree.HasFiles)
            _errors.Add(new ComposeProblem(location, $"{problem}, and may have data. {PopulateHint}", IsError: true));
    }

    private void ReportUploadFailure(PathRoot root, SourceLocation location, bool mayHaveData, bool isUploaded)
    {
        var (name, tree) = (root.Name, root.Tree);
        if (mayHaveData && isUploaded)
            _errors.Add(new ComposeProblem(location, $"{name} cannot be uploaded: {tree.Problem}. {PopulateHint}",
                IsError: true));
        else if (mayHaveData)
            _warnings.Add($"volume {root.Volume} keeps its data. {name} is not uploaded: {tree.Problem}");
        else
            _rejections.Add((root, new ComposeProblem(location,
                $"{name} cannot be uploaded: {tree.Problem}. Put the files "
                + "into the image, or mount a named volume and fill it with swarmnet cp", IsError: true)));
    }

    private void AddNoteOrWarning(PathRoot root, List<PathMount> mounts, bool mayHaveData, bool isUploaded)
    {
        var (name, tree) = (root.Name, root.Tree);
        if (mayHaveData)
            _notes.Add((KnownPaths, $"{name} -> volume {root.Volume}"));
        else if (root.Volume is not null)
            _notes.Add((tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{name} -> {root.Volume}"));
        else if (!tree.HasFiles && isUploaded && tree.Root is null)
            _warnings.Add($"{name} is missing here, so tasks keep the files that were uploaded before");
        else if (!tree.HasFiles && (isUploaded || !VolumesInside(name).Any()))
            _warnings.Add($"{name} is missing or empty here, so tasks get an empty folder");
        else if (!isUploaded && mounts.Exists(mount => !mount.Use.Mount.ReadOnly))
            _notes.Add((ReadOnlyUploads, name));
        else
            _notes.Add((KnownPaths, $"{name} -> read-only upload"));
    }

    /// <summary>Chooses the owner of the uploaded files: the container's user if it is numeric, else the owner of the
    /// earlier upload, else the local owner. Keeping the earlier owner means that a deployment from another user's
    /// checkout restarts no task.</summary>
    private FileTargetDto OwnerOf(PathMount mount)
    {
        var candidates = mount.Root.Volume is null
            ? [mount]
            : _mounts.FindAll(other => other.Root == mount.Root && !other.Use.Mount.ReadOnly);
        var declared = candidates.Select(item => (item.Use.Container.User ?? "").Split(':'))
            .FirstOrDefault(ids => ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit)));
        var earlier = deployed.UploadsOf(mount.Root.Name, mount.Use.Service.Spec.Name).FirstOrDefault();
        var local = mount.Root.Tree.IsEmpty ? null : mount.Root.Tree.Root;
        return new FileTargetDto
        {
            Uid = declared?[0] ?? earlier?.Uid ?? $"{(uint)(local?.User ?? 0)}",
            Gid = declared?[^1] ?? earlier?.Gid ?? $"{(uint)(local?.Group ?? 0)}",
        };
    }
}
