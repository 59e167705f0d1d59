using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Replaces the bind mounts of relative paths such as <c>./data</c>, because the nodes lack those files. The
/// local files are packed into a secret, which tasks use in one of two ways. A read-only upload mounts the secret in
/// place of the path. A volume is writable, and the secret only seeds it with its initial files.</summary>
/// <remarks>A <see cref="PathRoot"/> is one such upload or volume. Its <c>Name</c> is the relative path, its
/// <c>Tree</c> has the local files, and its <c>Volume</c> is null for a read-only upload.</remarks>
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

    private readonly List<PathRoot> _roots = [];
    private readonly List<PathMount> _mounts = []; // the new mounts; Use is the bind mount that each one replaces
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

    /// <summary>Reads the local files and plans each path. Changes and prints nothing.</summary>
    public PathUploads Prepare()
    {
        // The first of three steps that applies to a path decides between a volume and a read-only upload.
        KeepExistingVolumes();
        AddVolumesForWriters();
        foreach (var path in bindMounts.Select(bind => bind.Name).Distinct())
            if (EnclosingVolume(path) is null) // step 3: any path outside the volumes becomes a read-only upload
                _roots.Add(new PathRoot(plan.Name, path, Read(path), Volume: null));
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

    /// <summary>Step 1: a path that has a volume keeps it, unless all its writers have added <c>:ro</c>. Visits the
    /// innermost paths first, because reading a folder skips the volumes inside it.</summary>
    private void KeepExistingVolumes()
    {
        foreach (var path in deployed.OverlappingVolumePaths([.. bindMounts.Select(bind => bind.Name)])
            .OrderByDescending(PathNames.DepthOf))
        {
            var tree = Read(path);
            if (SwitchesToReadOnlyUpload(path, tree))
                continue;
            if (deployed.HasVolume(PathNames.FileVolumeOf(plan.Name, path))) // a volume that holds a single file
                AddVolume(path, tree, isFile: true);
            else if (!tree.IsFile) // ignore a folder volume that was created while this file was missing
                AddVolume(path, tree, isFile: false);
        }
    }

    /// <summary>Whether a path stops using its volume, which is not removed, and is uploaded instead.</summary>
    private bool SwitchesToReadOnlyUpload(string path, LocalTree tree)
    {
        var (mounts, volume) = (bindMounts.FindAll(bind => bind.Name == path), deployed.VolumeOf(path)!);
        var isWritten = bindMounts.Exists(bind => IsWritable(bind) && IsAtOrBelow(path, bind.Name));
        if (mounts.Count == 0 || isWritten)
            return false;
        if (!deployed.IsMounted(volume)) // no service mounts it: an earlier deployment may have made the switch
            return deployed.UploadsOf(path).Any();
        var writers = deployed.NamesOfServicesWriting(volume).ToList();
        var allWritersAddedRo = writers.Count > 0 && !writers.Except(mounts.Select(b => b.Service.Spec.Name)).Any();
        var nestedWriterNeedsVolume = bindMounts.Exists(
            bind => IsWritable(bind) && IsBelow(bind.Name, path) && !deployed.HasVolumeForPath(bind.Name));
        if (!tree.HasFiles || !allWritersAddedRo || nestedWriterNeedsVolume)
            return false;
        _warnings.Add($"{path} is now a read-only upload. Volume {volume} keeps what tasks wrote there, and is "
            + "mounted again if you remove :ro");
        return true;
    }

    /// <summary>Step 2: a writable path gets a volume, unless it looks like configuration or remains an upload. Visits
    /// the outermost paths first, because a nested path shares the volume that encloses it.</summary>
    private void AddVolumesForWriters()
    {
        foreach (var writers in bindMounts.Where(IsWritable).GroupBy(bind => bind.Name)
            .OrderBy(group => PathNames.DepthOf(group.Key)))
        {
            if (EnclosingVolume(writers.Key) is not null)
                continue;
            var tree = Read(writers.Key);
            if (!IsConfiguration(plan, writers, tree) && !writers.All(bind => RemainsUpload(bind, tree)))
                AddVolume(writers.Key, tree, tree.IsFile);
        }
    }

    /// <summary>A single file or empty path that was uploaded to this target stays so, unless it has :rw.</summary>
    private bool RemainsUpload(ProjectMount bind, LocalTree tree) => !plan.ExplicitlyWritable.Contains(bind.Source)
        && (!tree.HasFiles || tree.IsFile)
        && deployed.UploadsOf(bind.Name).Any(file => file.Name == UploadNames.Target + bind.Target);

    private void AddVolume(string path, LocalTree tree, bool isFile) => _roots.Add(new PathRoot(plan.Name, path, tree,
        isFile ? PathNames.FileVolumeOf(plan.Name, path) : PathNames.VolumeOrSecretOf(plan.Name, path)));

    private PathRoot? EnclosingVolume(string path) => _roots
        .Where(root => root.Volume is not null && IsAtOrBelow(path, root.Name))
        .MaxBy(root => PathNames.DepthOf(root.Name));

    private IEnumerable<(PathRoot Root, string Relative)> VolumesInside(string path) =>
        from root in _roots.OrderBy(root => root.Name, StringComparer.Ordinal)
        let relative = PathNames.RelativePath(path, root.Name)
        where root.Volume is not null && relative is { Length: > 0 }
        select (root, relative);

    /// <summary>Reads a path's local files, starting from the closest overlapping mount's absolute source. The relative
    /// path may be outdated: it stays the same after the Compose file has moved, so that it keeps its volume.</summary>
    private LocalTree Read(string path)
    {
        var closest = bindMounts.Where(bind => PathNames.Overlap(bind.Name, path))
            .MinBy(bind => Math.Abs(PathNames.DepthOf(bind.Name) - PathNames.DepthOf(path)))!;
        var relative = PathNames.RelativePath(closest.Name, path) // null if the path is a parent of that mount
            ?? string.Join('/', PathNames.RelativePath(path, closest.Name)!.Split('/').Select(_ => ".."));
        var absolute = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Join(closest.Source, relative)));
        return LocalTree.Read(cli.Context, absolute, excluded: [.. VolumesInside(path).Select(item => item.Relative)]);
    }

    /// <summary>The bind mount's replacement, and a mount for each nested volume that no other mount covers.</summary>
    private IEnumerable<PathMount> MountsFor(ProjectMount bind)
    {
        var outer = EnclosingVolume(bind.Name) ?? _roots.First(root => root.Name == bind.Name);
        yield return new PathMount(bind, outer, bind.Target, PathNames.RelativePath(outer.Name, bind.Name)!);
        var covered = bind.Container.Mounts!.Select(mount => mount.Target!.TrimEnd('/'))
            .Where(target => IsBelow(target, bind.Target)).ToList();
        foreach (var (nested, relative) in VolumesInside(bind.Name))
        {
            var target = Path.Join(bind.Target, relative);
            if (!covered.Exists(other => IsAtOrBelow(target, other)))
                yield return new PathMount(bind, nested, target, Subpath: "");
        }
    }

    private static bool IsWritable(ProjectMount bind) => !bind.Mount.ReadOnly;

    private static bool IsAtOrBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is not null;

    private static bool IsBelow(string inner, string outer) => PathNames.RelativePath(outer, inner) is { Length: > 0 };

    /// <returns>a secret with the local files, a reference to the deployed secret, or null if there is none</returns>
    private PlannedFile? SecretFor(PathRoot root, List<PathMount> mounts)
    {
        var (name, location) = (PathNames.VolumeOrSecretOf(plan.Name, root.Name), mounts[0].Use.Service.Location);
        var wasUploaded = deployed.UploadsOf(root.Name).Any();
        var unchanged = wasUploaded ? new PlannedFile(name, Request: null, location) : null; // refers to the old secret
        var needsFiles = root.Volume is null
            ? PlanReadOnlyUpload(root, mounts, wasUploaded)
            : PlanVolume(root, location, wasUploaded);
        if (!needsFiles)
            return unchanged;
        mounts.ForEach(mount => mount.AddMountPoints(_mounts));
        if (root.Tree.Pack() is not { } archive) // too large or unreadable
        {
            ReportUploadFailure(root, location, wasUploaded);
            return unchanged;
        }
        if (root.Volume is null && !root.Tree.HasFiles && !wasUploaded) // a read-only folder that never had files
            name = PathNames.EmptyFolderOf(plan.Name, root.Name);
        return new(name, new TaskFileSpecDto { Name = name, Labels = root.Labels, Data = archive }, location);
    }

    /// <summary>Records the message for a read-only upload, and returns whether its local files must be sent.</summary>
    private bool PlanReadOnlyUpload(PathRoot root, List<PathMount> mounts, bool wasUploaded)
    {
        var (path, tree) = (root.Name, root.Tree);
        var keepsOldFiles = wasUploaded && !tree.HasFiles && tree.Root is null; // null: the local path does not exist
        if (keepsOldFiles)
            _warnings.Add($"{path} is missing here, so tasks keep the files that were uploaded before");
        else if (!tree.HasFiles && (wasUploaded || !VolumesInside(path).Any()))
            _warnings.Add($"{path} is missing or empty here, so tasks get an empty folder");
        else if (!wasUploaded && mounts.Exists(mount => IsWritable(mount.Use)))
            _notes.Add((ReadOnlyUploads, path));
        else
            _notes.Add((KnownPaths, $"{path} -> read-only upload"));
        return !keepsOldFiles;
    }

    /// <summary>Records the messages for a volume, and returns whether its local files must be sent.</summary>
    private bool PlanVolume(PathRoot root, SourceLocation location, bool wasSeeded)
    {
        var (path, tree, exists) = (root.Name, root.Tree, HasDeployedVolume(root));
        if (exists)
            _notes.Add((KnownPaths, $"{path} -> volume {root.Volume}"));
        else
            _notes.Add((tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{path} -> {root.Volume}"));
        if (tree.IsEmpty || (wasSeeded && !tree.HasFiles)) // empty subfolders alone do not replace an earlier seed
            return false;
        if (!exists || wasSeeded || !deployed.IsInUse(path))
            return true;

        // Services already mount this volume without a seed. It may have data, so it is never seeded later.
        var problem = $"the local files in {path} cannot be uploaded: volume {root.Volume} started without files";
        if (tree.Pack() is null) // a folder that is too large or unreadable is usually a developer's own database
            _warnings.Add($"{problem}, and keeps its data. To add files, use swarmnet cp.");
        else if (tree.HasFiles)
            _errors.Add(new ComposeProblem(location, $"{problem}, and may have data. {PopulateHint}", IsError: true));
        return false;
    }

    private void ReportUploadFailure(PathRoot root, SourceLocation location, bool wasUploaded)
    {
        var (path, problem) = (root.Name, root.Tree.Problem);
        if (!HasDeployedVolume(root))
            _rejections.Add((root, new ComposeProblem(location,
                $"{path} cannot be uploaded: {problem}. Put the files "
                + "into the image, or mount a named volume and fill it with swarmnet cp", IsError: true)));
        else if (wasUploaded)
            _errors.Add(new(location, $"{path} cannot be uploaded: {problem}. {PopulateHint}", IsError: true));
        else
            _warnings.Add($"volume {root.Volume} keeps its data. {path} is not uploaded: {problem}");
    }

    private bool HasDeployedVolume(PathRoot root) => root.Volume is not null && deployed.HasVolume(root.Volume);

    /// <summary>Chooses the owner of the uploaded files: the container's user if it is numeric, else the owner of the
    /// earlier upload, else the local owner. Keeping the earlier owner means that a deployment from another user's
    /// checkout restarts no task.</summary>
    private FileTargetDto OwnerOf(PathMount mount)
    {
        var root = mount.Root;
        var candidates = // a volume has one owner for all its writers
            root.Volume is null ? [mount] : _mounts.FindAll(other => other.Root == root && IsWritable(other.Use));
        var declared = candidates.Select(item => (item.Use.Container.User ?? "").Split(':')) // UID or UID:GID
            .FirstOrDefault(ids => ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit)));
        var earlier = deployed.UploadsOf(root.Name, mount.Use.Service.Spec.Name).FirstOrDefault();
        var localStat = root.Tree.IsEmpty ? null : root.Tree.Root;
        return new FileTargetDto
        {
            Uid = declared?[0] ?? earlier?.Uid ?? $"{(uint)(localStat?.User ?? 0)}",
            Gid = declared?[^1] ?? earlier?.Gid ?? $"{(uint)(localStat?.Group ?? 0)}",
        };
    }
}
