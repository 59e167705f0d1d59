using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Replaces the bind mounts of relative paths such as <c>./data</c>, because the nodes lack those files. The
/// local files are packed into a secret, which tasks use in one of two ways. A read-only upload mounts the secret in
/// place of the path. A volume is writable, and the secret only populates it with its initial files.</summary>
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

    private readonly PathLayout _layout = new(cli, plan, deployed, bindMounts);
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
        _layout.Plan(_warnings);
        foreach (var group in _layout.Mounts.GroupBy(mount => mount.Root))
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
        foreach (var mount in _layout.Mounts)
            mount.AddToContainer(_secrets.GetValueOrDefault(mount.Root)?.Name, OwnerOf(mount));
        var sources = bindMounts.Select(bind => bind.Source).ToHashSet();
        return plan with
        {
            Secrets = plan.Secrets.AddRange(_secrets.Values),
            PopulatedVolumes =
                [.. _layout.Roots.Where(root => root.Tree.HasFiles).Select(root => root.Volume).OfType<string>()],
            ProjectPaths = plan.ProjectPaths.RemoveRange(sources),
            LocalFolders = plan.LocalFolders.RemoveAll(sources.Contains),
        };
    }

    /// <summary>A folder with templates is not read-only configuration, because an entrypoint writes the rendered files
    /// next to them. Templates in a <c>templates</c> folder are the exception.</summary>
    private static bool IsConfigurationFolder(string target, LocalTree tree) =>
        ConfigurationTargets.Any(start => target.StartsWith(start, StringComparison.Ordinal))
        && tree.Templates.All(name => Path.Join(target, name).Contains("/templates/", StringComparison.Ordinal));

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
        if (root.Volume is not null && root.Tree.HasFiles)
            WarnIfSharedWithMigration(root, mounts);
        mounts.ForEach(mount => mount.AddMountPoints(_layout.Mounts));
        if (root.Tree.Pack() is not { } archive) // too large or unreadable
        {
            ReportUploadFailure(root, location, wasUploaded);
            return unchanged;
        }
        if (root.Volume is null && !root.Tree.HasFiles && !wasUploaded) // a read-only folder that never had files
            name = PathNames.EmptyFolderOf(plan.Name, root.Name);
        return new(name, new TaskFileSpecDto { Name = name, Labels = root.Labels, Data = archive }, location);
    }

    /// <summary>The first new task populates the volume, under the old tasks that wait for the migration.</summary>
    private void WarnIfSharedWithMigration(PathRoot root, List<PathMount> mounts)
    {
        var users = mounts.ConvertAll(mount => new ServiceChange(mount.Use.Service.Spec, Current: null));
        if (users.Find(user => users.Exists(other => user.AwaitedJobs.Contains(other.Name))) is { } dependent)
            _warnings.Add($"the old tasks of {dependent.Name} get the new files in {root.Name} when its migration "
                + "starts, even if that fails. To keep them apart, mount the path with :ro");
    }

    /// <summary>Records the message for a read-only upload, and returns whether its local files must be sent.</summary>
    private bool PlanReadOnlyUpload(PathRoot root, List<PathMount> mounts, bool wasUploaded)
    {
        var (path, tree) = (root.Name, root.Tree);
        var isMissingLocally = !tree.HasFiles && tree.Root is null;
        var keepsOldFiles = wasUploaded && isMissingLocally;
        if (keepsOldFiles)
            _warnings.Add($"{path} is missing here, so tasks keep the files that were uploaded before");
        else if (!tree.HasFiles && (wasUploaded || !_layout.VolumesInside(path).Any()))
            _warnings.Add($"{path} is missing or empty here, so tasks get an empty folder");
        else if (!wasUploaded && mounts.Exists(mount => PathLayout.IsWritable(mount.Use)))
            _notes.Add((ReadOnlyUploads, path));
        else
            _notes.Add((KnownPaths, $"{path} -> read-only upload"));
        return !keepsOldFiles;
    }

    /// <summary>Records the messages for a volume, and returns whether its local files must be sent.</summary>
    private bool PlanVolume(PathRoot root, SourceLocation location, bool wasUploaded)
    {
        var (path, tree, exists) = (root.Name, root.Tree, HasDeployedVolume(root));
        if (exists)
            _notes.Add((KnownPaths, $"{path} -> volume {root.Volume}"));
        else
            _notes.Add((tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{path} -> {root.Volume}"));
        if (tree.IsEmpty || (wasUploaded && !tree.HasFiles)) // empty subfolders do not replace an earlier upload
            return false;
        var startedWithoutFiles = exists && !wasUploaded && deployed.IsInUse(path);
        if (!startedWithoutFiles)
            return true;

        // Tasks may have written data to such a volume, so it is never populated later.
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
        var candidates = root.Volume is null // a volume has one owner for all its writers
            ? [mount]
            : _layout.Mounts.FindAll(other => other.Root == root && PathLayout.IsWritable(other.Use));
        var declared = candidates.Select(item => (item.Use.Container.User ?? "").Split(':')) // UID or UID:GID
            .FirstOrDefault(ids => ids.All(id => id.Length > 0 && id.All(char.IsAsciiDigit)));
        var earlier = deployed.UploadsOf(root.Name, mount.Use.Service.Spec.Name).FirstOrDefault();
        var localStat = root.Tree.IsEmpty ? null : root.Tree.Root; // the stat of the local path itself
        return new FileTargetDto
        {
            Uid = declared?[0] ?? earlier?.Uid ?? $"{(uint)(localStat?.User ?? 0)}",
            Gid = declared?[^1] ?? earlier?.Gid ?? $"{(uint)(localStat?.Group ?? 0)}",
        };
    }
}
