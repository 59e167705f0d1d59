using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Plans the upload of one project path, such as <c>./data</c>. An upload is a secret that holds the path's
/// local files. Tasks either mount it read-only, or it populates the path's volume. Single use.</summary>
internal sealed class UploadPlanner(Invocation cli, PathStorage storage, PathLayout layout, DeployedPaths deployed)
{
    private const string KnownPaths = "Project paths:";
    private const string EmptyVolumes = "These paths become volumes:";
    private const string PopulatedVolumes = "These paths become volumes, which get the local files until a task writes "
        + "to them. If tasks only read a path, add :ro.";

    private const string ReadOnlyUploads =
        "These paths are uploaded and mounted read-only. If tasks write to a path, add :rw.";

    private const string LargeFilesHint = "Put the files into the image, or mount a named volume and fill it with "
        + "swarmnet cp";

    private readonly string _path = storage.Name;
    private readonly LocalTree _tree = storage.Tree;
    private readonly List<PathMount> _mounts = layout.Mounts.FindAll(mount => mount.Storage == storage);
    private readonly string _secretName = PathNames.VolumeOrSecretOf(storage.Stack, storage.ProjectPath);
    private readonly bool _wasUploaded = deployed.UploadsOf(storage.ProjectPath).Any();

    public PathStorage Storage => storage;

    /// <summary>What the path has become, under a heading that paths of the same kind share.</summary>
    public (string Heading, string Path) Note { get; private set; }

    public ComposeProblem? Error { get; private set; }

    private SourceLocation Location => _mounts[0].Bind.Service.Source;

    /// <returns>a secret with the local files, a reference to the deployed secret, or null for no secret</returns>
    public async Task<PlannedFile?> PlanAsync(CancellationToken ct) =>
        (storage.Volume is { } volume ? await ForVolumeAsync(volume, ct) : ReadOnlyUpload())
        ?? (_wasUploaded ? new(_secretName, Request: null, Location) : null);

    private PlannedFile? ReadOnlyUpload()
    {
        Note = !_wasUploaded && _tree.HasFiles && _mounts.Exists(mount => mount.Bind.IsWritable)
            ? (ReadOnlyUploads, _path)
            : (KnownPaths, $"{_path} -> read-only upload");
        if (_wasUploaded && _tree is { Stat: null, HasFiles: false }) // an unreadable path counts as having files
            return Skip($"{_path} is missing here, so tasks keep the files that were uploaded before");
        // The files of nested volumes appear in the folder.
        if (!_tree.HasFiles && (_wasUploaded || !layout.VolumesInside(storage.ProjectPath).Any()))
            cli.Warn([$"{_path} is missing or empty here, so tasks get an empty folder"]);
        var hasNeverHadFiles = !_tree.HasFiles && !_wasUploaded;
        return TryUpload(hasNeverHadFiles ? PathNames.EmptyFolderOf(storage.Stack, storage.ProjectPath) : _secretName)
            ?? Reject(LargeFilesHint);
    }

    private async Task<PlannedFile?> ForVolumeAsync(string volume, CancellationToken ct)
    {
        var exists = deployed.HasVolume(volume);
        Note = exists
            ? (KnownPaths, $"{_path} -> volume {volume}")
            : (_tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{_path} -> {volume}");
        // Empty subfolders are uploaded at first, but do not replace an earlier upload.
        if (_wasUploaded ? !_tree.HasFiles : _tree.IsEmpty)
            return null;
        // Tasks may have written data to a volume that started empty, so it is never populated later.
        var startedEmpty = exists && !_wasUploaded && deployed.MountsUploadOrVolume(storage.ProjectPath);
        var upload = startedEmpty ? null : TryUpload(_secretName);
        if (startedEmpty || (upload is not null && _tree.HasContent && await HasOnlyDataAsync(volume, ct)))
            return !_tree.HasFiles ? null : Skip($"the local files in {_path} are not sent: volume {volume} started "
                + "empty, and keeps its data. To add files, use swarmnet cp. If tasks only read them, add :ro.");
        if (upload is null)
            return exists && !_wasUploaded
                ? Skip($"volume {volume} keeps its data. {_path} is not uploaded: {_tree.Problem}")
                : Reject(exists ? UploadNames.PopulateHint : LargeFilesHint);
        if (_tree.HasFiles)
            WarnIfSharedWithMigration();
        return upload;
    }

    /// <summary>Sends only the files' names, so that files which the volume would not take stay on this host.</summary>
    private async Task<bool> HasOnlyDataAsync(string volume, CancellationToken ct)
    {
        var upload = new UploadCheckDto
        {
            Volume = volume, Secret = _secretName, Folders = _tree.NamesOf(BundleKind.Folder),
            Files = storage.IsFile ? [Path.GetFileName(storage.ProjectPath)] : _tree.NamesOf(BundleKind.Regular),
        };
        return (await cli.Api.CheckUploadAsync(upload, ct)).HasOnlyData;
    }

    /// <returns>null if the local files are too large or unreadable</returns>
    private PlannedFile? TryUpload(string name)
    {
        _mounts.ForEach(mount => mount.AddMountPoints(layout.Mounts));
        return _tree.Pack() is { } archive
            ? new(name, new TaskFileSpecDto { Name = name, Labels = storage.Labels, Data = archive }, Location)
            : null;
    }

    /// <summary>A volume gets the new files when the first new task starts. If a service shares the volume with the
    /// migration that it waits for, that is the migration's task, and the service's old tasks still run.</summary>
    private void WarnIfSharedWithMigration()
    {
        var users = _mounts.ConvertAll(mount => mount.Bind.Service.Spec);
        if (users.Find(user => users.Exists(other => WritePrerequisites.AwaitedJobs(user.Labels).Contains(other.Name)))
            is { } dependent)
            cli.Warn([$"the old tasks of {dependent.Name} get the new files in {_path} when its migration "
                + "starts, even if that fails. To keep them apart, mount the path with :ro"]);
    }

    private PlannedFile? Skip(string warning)
    {
        cli.Warn([warning]);
        return null;
    }

    private PlannedFile? Reject(string hint)
    {
        Error = new(Location, $"{_path} cannot be uploaded: {_tree.Problem}. {hint}", IsError: true);
        return null;
    }
}
