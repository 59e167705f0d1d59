using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Plans the upload of one project path, such as <c>./data</c>. An upload is a secret that holds the path's
/// local files. Tasks either mount it read-only, or it populates the path's volume.</summary>
/// <param name="mounts">all mounts of the storage</param>
internal sealed class UploadPlanner(
    PathStorage storage, List<PathMount> mounts, PathLayout layout, DeployedPaths deployed, PathMessages messages)
{
    private const string KnownPaths = "Project paths:";
    private const string EmptyVolumes = "These paths become volumes:";

    private const string PopulatedVolumes = "These paths become volumes, which get the local files until a task writes "
        + "to them. If tasks only read a path, add :ro.";

    private const string ReadOnlyUploads =
        "These paths are uploaded and mounted read-only. If tasks write to a path, add :rw.";

    private readonly string _path = storage.Name;
    private readonly LocalTree _tree = storage.Tree;
    private readonly string _secretName = PathNames.VolumeOrSecretOf(storage.Stack, storage.ProjectPath);
    private readonly SourceLocation _location = mounts[0].Bind.Service.Source;
    private readonly bool _wasUploaded = deployed.UploadsOf(storage.ProjectPath).Any();

    /// <summary>Refers to the deployed secret without changing it; null if there is none.</summary>
    private PlannedFile? EarlierUpload => _wasUploaded ? new(_secretName, Request: null, _location) : null;

    /// <summary>Empty subfolders are uploaded at first, but do not replace an earlier upload.</summary>
    private bool HasContentForVolume => _wasUploaded ? _tree.HasFiles : !_tree.IsEmpty;

    /// <param name="hasOnlyData">the volume's node has reported that it would not take the files</param>
    /// <returns>a secret with the local files, a reference to the deployed secret, or null for no secret</returns>
    public PlannedFile? Plan(bool hasOnlyData)
    {
        if (storage.Volume is null)
            return PlanReadOnlyUpload();
        return hasOnlyData || deployed.HasVolume(storage.Volume) ? PlanExistingVolume(hasOnlyData) : PlanNewVolume();
    }

    private PlannedFile? PlanReadOnlyUpload()
    {
        var isMissing = _tree.Stat is null && !_tree.HasFiles; // an unreadable path counts as having files
        if (_wasUploaded && isMissing)
        {
            messages.Warnings.Add($"{_path} is missing here, so tasks keep the files that were uploaded before");
            return EarlierUpload;
        }
        DescribeReadOnlyUpload();
        var hasNeverHadFiles = !_tree.HasFiles && !_wasUploaded;
        var name = hasNeverHadFiles ? PathNames.EmptyFolderOf(storage.Stack, storage.ProjectPath) : _secretName;
        return TryUpload(name) ?? Reject();
    }

    private void DescribeReadOnlyUpload()
    {
        // The files of nested volumes appear in the folder.
        var isNewParentOfVolumes = !_wasUploaded && layout.VolumesInside(storage.ProjectPath).Any();
        if (!_tree.HasFiles && !isNewParentOfVolumes)
            messages.Warnings.Add($"{_path} is missing or empty here, so tasks get an empty folder");
        else if (!_wasUploaded && mounts.Exists(mount => mount.Bind.IsWritable))
            messages.Notes.Add((ReadOnlyUploads, _path));
        else
            messages.Notes.Add((KnownPaths, $"{_path} -> read-only upload"));
    }

    private PlannedFile? PlanNewVolume()
    {
        messages.Notes.Add((_tree.HasFiles ? PopulatedVolumes : EmptyVolumes, $"{_path} -> {storage.Volume}"));
        if (!HasContentForVolume)
            return EarlierUpload;
        return TryUpload(_secretName) ?? Reject();
    }

    private PlannedFile? PlanExistingVolume(bool hasOnlyData)
    {
        messages.Notes.Add((KnownPaths, $"{_path} -> volume {storage.Volume}"));
        if (!HasContentForVolume)
            return EarlierUpload;
        var startedWithoutFiles = hasOnlyData || (!_wasUploaded && deployed.MountsUploadOrVolume(storage.ProjectPath));
        if (startedWithoutFiles)
        {
            ReportStartWithoutFiles();
            return EarlierUpload;
        }
        if (TryUpload(_secretName) is { } upload)
            return upload;
        if (_wasUploaded)
            messages.Errors.Add(Error($"{_path} cannot be uploaded: {_tree.Problem}. {UploadNames.PopulateHint}"));
        else
            messages.Warnings.Add($"volume {storage.Volume} keeps its data. {_path} is not uploaded: {_tree.Problem}");
        return EarlierUpload;
    }

    /// <summary>Tasks may have written data to a volume that started empty, so it is never populated later.</summary>
    private void ReportStartWithoutFiles()
    {
        if (_tree.HasFiles)
            messages.Warnings.Add($"the local files in {_path} are not sent: volume {storage.Volume} started without "
                + "files, and keeps its data. To add files, use swarmnet cp. If tasks only read them, add :ro.");
    }

    /// <returns>null if the local files are too large or unreadable</returns>
    private PlannedFile? TryUpload(string name)
    {
        if (storage.Volume is not null && _tree.HasFiles)
            WarnIfSharedWithMigration();
        mounts.ForEach(mount => mount.AddMountPoints(layout.Mounts));
        if (_tree.Pack() is not { } archive)
            return null;
        return new(name, new TaskFileSpecDto { Name = name, Labels = storage.Labels, Data = archive }, _location);
    }

    /// <summary>A volume gets the new files when the first new task starts. If a service shares the volume with the
    /// migration that it waits for, that is the migration's task, and the service's old tasks still run.</summary>
    private void WarnIfSharedWithMigration()
    {
        var users = mounts.ConvertAll(mount => mount.Bind.Service.Spec);
        if (users.Find(user => users.Exists(other => WritePrerequisites.AwaitedJobs(user.Labels).Contains(other.Name)))
            is { } dependent)
            messages.Warnings.Add($"the old tasks of {dependent.Name} get the new files in {_path} when its migration "
                + "starts, even if that fails. To keep them apart, mount the path with :ro");
    }

    private PlannedFile? Reject()
    {
        messages.Rejections.Add((storage, Error($"{_path} cannot be uploaded: {_tree.Problem}. Put the files "
            + "into the image, or mount a named volume and fill it with swarmnet cp")));
        return EarlierUpload;
    }

    private ComposeProblem Error(string text) => new(_location, text, IsError: true);
}
