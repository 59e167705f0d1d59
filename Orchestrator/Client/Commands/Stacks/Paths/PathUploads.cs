using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Replaces the bind mounts of paths that are relative to the Compose file, because the nodes lack those
/// files. Each path becomes a volume, which is populated with the local files, or an upload: a secret that contains the
/// local files and is mounted read-only. <see cref="Prepare"/> has the rules for that choice.</summary>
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

    private readonly List<PathRoot> _paths = []; // the resulting volumes and uploads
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
        tree.HasOnlyText && writers.All(bind => !plan.ExplicitlyWritable.Contains(bind.Source)
            && (tree.IsFile || IsConfigurationFolder(bind.Target, tree)));

    /// <summary>Reads the local files and plans each path. Changes and prints nothing. The first matching rule applies:
    /// 1. A path that already has a volume keeps it, unless all its writers have added <c>:ro</c>.
    /// 2. A writable path gets a volume, unless it looks like configuration, or is an uploaded file or empty path.
    /// 3. Any other path becomes an upload, unless it lies inside a volume.</summary>
    public PathUploads Prepare()
    {
        KeepExistingVolumes();
        AddVolumesForWriters();
        foreach (var name in bindMounts.Select(bind => bind.Name).Distinct())
            if (EnclosingVolume(name) is null)
                _paths.Add(new PathRoot(plan.Name, name, Read(name), Volume: null));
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
        foreach (var bind in bindMounts)
            bind.Container.Mounts = [.. bind.Container.Mounts!.Where(mount => !ReferenceEquals(mount, bind.Mount))];
        foreach (var mount in _mounts)
            mount.AddToContainer(_secrets.GetValueOrDefault(mount.Root)?.Name, OwnerOf(mount));
        var sources = bindMounts.Select(bind => bind.Source).ToHashSet();
        return plan with
        {
            Secrets = plan.Secrets.AddRange(_secrets.Values),
            PopulatedVolumes =
                [.. _paths.Where(path => path.Tree.HasFiles).Select(path => path.Volume).OfType<string>()],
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
        foreach (var name in deployed.OverlappingVolumePaths([.. bindMounts.Select(bind => bind.Name)])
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
        foreach (var writers in bindMounts.Where(bind => !bind.Mount.ReadOnly).GroupBy(bind => bind.Name)
            .OrderBy(group => PathNames.DepthOf(group.Key)))
        {
            if (EnclosingVolume(writers.Key) is not null)
                continue;
            var tree = Read(writers.Key);
            if (!IsConfiguration(plan, writers, tree) && !writers.All(bind => RemainsUpload(bind, tree)))
                AddVolume(writers.Key, tree, tree.IsFile);
        }
    }

    /// <summary>Whether a path that has a volume is mounted as an upload instead. The volume is not removed.</summary>
    private bool BecomesUpload(string name, LocalTree tree)
    {
        var (mounts, volume) = (bindMounts.FindAll(bind => bind.Name == name), deployed.VolumeOf(name)!);
        var isWritten = bindMounts.Exists(bind => !bind.Mount.ReadOnly && IsAtOrBelow(name, bind.Name));
        if (mounts.Count == 0 || isWritten)
            return false;
        if (!deployed.IsMounted(volume)) // no service mounts it: an earlier deployment may have converted the path
            return deployed.UploadsOf(name).Any();
        var writers = deployed.NamesOfServicesWriting(volume).ToList();
        var allWritersAddedRo = writers.Count > 0 && !writers.Except(mounts.Select(b => b.Service.Spec.Name)).Any();
        var nestedWriterNeedsVolume = bindMounts.Exists(
            bind => !bind.Mount.ReadOnly && IsBelow(bind.Name, name) && !deployed.HasVolumeForPath(bind.Name));
        if (!tree.HasFiles || !allWritersAddedRo || nestedWriterNeedsVolume)
            return false;
        _warnings.Add($"{name} is now a read-only upload. Volume {volume} keeps what tasks wrote there, and is "
            + "mounted again if you remove :ro");
        return true;
    }

    /// <summary>An uploaded file or empty path stays an upload at this target unless <c>:rw</c> is set.</summary>
    private bool RemainsUpload(ProjectMount bind, LocalTree tree) => !plan.ExplicitlyWritable.Contains(bind.Source)
        && (!tree.HasFiles || tree.IsFile)
        && deployed.UploadsOf(bind.Name).Any(file => file.Name == UploadNames.Target + bind.Target);

    private void AddVolume(string name, LocalTree tree, bool isFile) => _paths.Add(new PathRoot(plan.Name, name, tree,
        isFile ? PathNames.FileVolumeOf(plan.Name, name) : PathNames.VolumeOrSecretOf(plan.Name, name)));

    private PathRoot? EnclosingVolume(string name) => _paths
        .Where(path => path.Volume is not null && IsAtOrBelow(name, path.Name))
        .MaxBy(path => PathNames.DepthOf(path.Name));

    private IEnumerable<(PathRoot Root, string Relative)> VolumesInside(string name) =>
        from path in _paths.OrderBy(path => path.Name, StringComparer.Ordinal)
        let relative = PathNames.RelativePath(name, path.Name)
        where path.Volume is not null && relative is { Length: > 0 }
        select (path, relative);

    /// <summary>Reads a path's local files, starting from the closest overlapping mount. The name cannot locate them:
    /// after the Compose file has moved, a path keeps its former name, so that it keeps its volume.</summary>
    private LocalTree Read(string name)
    {
        var bind = bindMounts.Where(item => PathNames.Overlap(item.Name, name))
            .MinBy(item => Math.Abs(PathNames.DepthOf(item.Name) - PathNames.DepthOf(name)))!;
        var relative = PathNames.RelativePath(bind.Name, name)
            ?? string.Join('/', PathNames.RelativePath(name, bind.Name)!.Split('/').Select(_ => ".."));
        return LocalTree.Read(
            cli.Context, Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Join(bind.Source, relative))),
            [.. VolumesInside(name).Select(item => item.Relative)]);
    }

    /// <summary>Also mounts the volumes nested in the folder, unless another mount covers their target.</summary>
    private IEnumerable<PathMount> MountsFor(ProjectMount bind)
    {
        var outer = EnclosingVolume(bind.Name) ?? _paths.First(path => path.Name == bind.Name);
        yield return new PathMount(bind, outer, bind.Target, PathNames.RelativePath(outer.Name, bind.Name)!);
        var covered = bind.Container.Mounts!.Select(mount => mount.Target!.TrimEnd('/'))
            .Where(target => IsBelow(target, bind.Target)).ToList();
        foreach (var (path, relative) in VolumesInside(bind.Name))
        {
            var target = Path.Join(bind.Target, relative);
            if (!covered.Exists(other => IsAtOrBelow(target, other)))
                yield return new PathMount(bind, path, target, Subpath: "");
        }
    }

    private static bool IsAtOrBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is not null;

    private static bool IsBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is { Length: > 0 };

    /// <summary>Returns the path's existing secret, a new one with the local files, or null if it needs none.</summary>
    private PlannedFile? SecretFor(PathRoot path, List<PathMount> mounts)
    {
        var (name, tree, location) = (path.Name, path.Tree, mounts[0].Use.Service.Location);
        var secret = PathNames.VolumeOrSecretOf(plan.Name, name);
        var wasUploaded = deployed.UploadsOf(name).Any();
        var earlier = wasUploaded ? new PlannedFile(secret, null, location) : null;
        var volumeExists = path.Volume is not null && deployed.HasVolume(path.Volume); // so it may have data
        AddNoteOrWarning(path, mounts, volumeExists, wasUploaded);
        if (HasNothingToUpload(path, wasUploaded))
            return earlier;
        // A volume that services already mount without an upload is never populated later.
        if (volumeExists && !wasUploaded && deployed.IsInUse(name))
        {
            ReportUnpopulatedVolume(path, location);
            return null;
        }
        mounts.ForEach(mount => mount.AddMountPoints(_mounts));
        if (tree.Pack() is not { } bundle) // too large or unreadable
        {
            ReportUploadFailure(path, location, volumeExists, wasUploaded);
            return earlier;
        }
        if (path.Volume is null && !tree.HasFiles && !wasUploaded) // a read-only folder that never had files
            secret = PathNames.EmptyFolderOf(plan.Name, name);
        return new(secret, new TaskFileSpecDto { Name = secret, Labels = path.Labels, Data = bundle }, location);
    }

    private static bool HasNothingToUpload(PathRoot path, bool wasUploaded) => path.Volume is null
        ? wasUploaded && IsMissing(path.Tree) && path.Tree.Problem is null
        : path.Tree.IsEmpty || (wasUploaded && !path.Tree.HasFiles); // IsEmpty: it has no subfolders either

    private static bool IsMissing(LocalTree tree) => tree.Root is null;

    private void ReportUnpopulatedVolume(PathRoot path, SourceLocation location)
    {
        var problem = $"the local files in {path.Name} cannot be uploaded: volume {path.Volume} started without files";
        // A folder that is too large or unreadable is usually a developer's own database.
        if (path.Tree.Pack() is null)
            _warnings.Add($"{problem}, and keeps its data. To add files, use swarmnet cp.");
        else if (path.Tree.HasFiles)
            _errors.Add(new ComposeProblem(location, $"{problem}, and may have data. {PopulateHint}", IsError: true));
    }

    private void ReportUploadFailure(PathRoot path, SourceLocation location, bool volumeExists, bool wasUploaded)
    {
        var (name, tree) = (path.Name, path.Tree);
        if (volumeExists && wasUploaded)
            _errors.Add(new ComposeProblem(location, $"{name} cannot be uploaded: {tree.Problem}. {PopulateHint}",
                IsError: true));
        else if (volumeExists)
            _warnings.Add($"volume {path.Volume} keeps its data. {name} is not uploaded: {tree.Problem}");
        else
            _rejections.Add((path, new ComposeProblem(location,
                $"{name} cannot be uploaded: {tree.Problem}. Put the files "
                + "into the image, or mount a named volume and fill it with swarmnet cp", IsError: true)));
    }

    private void AddNoteOrWarning(PathRoot path, List<PathMount> mounts, bool volumeExists, bool wasUploaded)
    {
        var (name, tree) = (path.Name, path.Tree);
        if (volumeExists)
            _notes.Add((KnownPaths, $"{name} -> volume {path.Volume}"));
        else if (path.Volume is not null)
            _notes.Add((tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{name} -> {path.Volume}"));
        else if (!tree.HasFiles && wasUploaded && IsMissing(tree))
            _warnings.Add($"{name} is missing here, so tasks keep the files that were uploaded before");
        else if (!tree.HasFiles && (wasUploaded || !VolumesInside(name).Any()))
            _warnings.Add($"{name} is missing or empty here, so tasks get an empty folder");
        else if (!wasUploaded && mounts.Exists(mount => !mount.Use.Mount.ReadOnly))
            _notes.Add((ReadOnlyUploads, name));
        else
            _notes.Add((KnownPaths, $"{name} -> read-only upload"));
    }

    /// <summary>Chooses the owner of the uploaded files: the container's user if it is numeric, else the owner of the
    /// earlier upload, else the local owner. Keeping the earlier owner means that a deployment from another user's
    /// checkout restarts no task.</summary>
    private FileTargetDto OwnerOf(PathMount mount)
    {
        var (path, tree) = (mount.Root, mount.Root.Tree);
        var candidates =
            path.Volume is null ? [mount] : _mounts.FindAll(other => other.Root == path && !other.Use.Mount.ReadOnly);
        var declared = candidates.Select(item => (item.Use.Container.User ?? "").Split(':'))
            .FirstOrDefault(ids => ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit)));
        var earlier = deployed.UploadsOf(path.Name, mount.Use.Service.Spec.Name).FirstOrDefault();
        var localStat = tree.IsEmpty ? null : tree.Root;
        return new FileTargetDto
        {
            Uid = declared?[0] ?? earlier?.Uid ?? $"{(uint)(localStat?.User ?? 0)}",
            Gid = declared?[^1] ?? earlier?.Gid ?? $"{(uint)(localStat?.Group ?? 0)}",
        };
    }
}
