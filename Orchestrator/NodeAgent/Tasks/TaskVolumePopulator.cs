using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <param name="Notice">for the task's status; empty if all volumes have their uploads</param>
/// <param name="HasFailed">a volume keeps the files of another upload</param>
internal sealed record UploadResult(string Notice = "", bool HasFailed = false);

/// <summary>Copies a client's uploaded project files, which are stored as secrets, into a task's volumes.</summary>
internal sealed class TaskVolumePopulator(AgentContext agent)
{
    /// <summary>Enough to succeed if another task has a file open only briefly.</summary>
    private const int Attempts = 3;

    private readonly KeyedLock _syncLocks = new();

    public Func<ImmutableArray<TaskRecord>> Tasks { get; set; } = static () => [];

    /// <summary>Runs just before the container starts, after a previous task that writes there has stopped.</summary>
    /// <param name="task">the assignment as it applies to this container</param>
    public async Task<UploadResult> ApplyAsync(Assignment task, string nameInPod, CancellationToken ct)
    {
        if (!task.Template.Container.HasUploads())
            return new();
        var dataVolumes = new SortedSet<string>(StringComparer.Ordinal);
        var blocked = new SortedSet<string>(StringComparer.Ordinal);
        var container = TaskIsolation.Apply(task, task.Template.Container);
        var uploads = agent.Files.UploadsOf(task.TaskId, container, nameInPod);
        foreach (var secret in uploads.Secrets)
        {
            if (container.VolumeFor(secret) is not { } mount)
                continue;
            using var syncLock = await _syncLocks.EnterAsync(mount.Source, ct);
            try
            {
                var populator = await CreatePopulatorAsync(task.TaskId, mount, uploads.EntriesOf(secret), ct);
                if (!await TryApplyAsync(populator, secret, ct))
                    (populator.StartedEmpty() ? dataVolumes : blocked).Add(secret.UploadTarget());
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw RuntimeException.Rejected(
                    $"cannot put the uploaded files into volume {EngineNames.DisplayName(mount.Source)}: {e.Message}",
                    e);
            }
        }
        if (blocked.Count > 0)
            return new($"{UploadNames.NotApplied} to {string.Join(", ", blocked)}, because a task has written data "
                + "there or has a file open or mounted", HasFailed: true);
        return dataVolumes.Count == 0
            ? new()
            : new($"the stored upload is not copied to {string.Join(", ", dataVolumes)}: the volume started empty, "
                + "and keeps its data");
    }

    private async Task<bool> TryApplyAsync(VolumePopulator populator, FileReference secret, CancellationToken ct)
    {
        var (user, group) = (TaskFileStore.ParseId(secret.User), TaskFileStore.ParseId(secret.Group));
        for (var attempt = 1; !await Task.Run(() => populator.Apply(user, group), ct); attempt++)
        {
            if (attempt == Attempts)
                return false;
            await Task.Delay(TimeSpan.FromMilliseconds(50), agent.Clock, ct);
        }
        return true;
    }

    private async Task<VolumePopulator> CreatePopulatorAsync(
        TaskId startingTask, Mount mount, List<BundleEntry> entries, CancellationToken ct)
    {
        // The highest generation skips the check for a newer copy of the volume. The task's preparation has done that.
        var volume = new VolumeReference
        {
            Name = EngineNames.DisplayName(mount.Source), EngineName = mount.Source, Generation = long.MaxValue,
        };
        if (agent.Runtime is not IVolumeRuntime runtime || await runtime.LocateVolumeAsync(volume, ct) is not { } path)
            throw new IOException("the volume does not exist");
        var files = WithTargetNames(entries, mount);
        // The populator must not replace a mounted file, because writes to it would be lost.
        var mounted = SubpathsInUse(mount.Source, startingTask);
        // If the upload is a single file, any container that uses the volume may mount it, not only a task.
        if (files is [{ Kind: BundleKind.Regular } file] && await runtime.FindVolumeUserAsync(volume, ct) is not null)
            mounted.Add(file.Name);
        return new VolumePopulator(path, files) { Mounted = mounted };
    }

    private HashSet<string> SubpathsInUse(string engineName, TaskId startingTask) =>
    [
        .. from task in Tasks()
           where task.Assignment.TaskId != startingTask && task.Status.State is TaskState.Starting or TaskState.Running
           from mount in task.Assignment.Template.AllContainers().SelectMany(container => container.Mounts)
           where SubpathMounts.IsSubpath(mount) && EngineNames.Of(task.Assignment.Namespace, mount.Source) == engineName
           select mount.Volume!.Subpath,
    ];

    /// <summary>If the upload is a single file, renames it to the mount's subpath.</summary>
    private static List<BundleEntry> WithTargetNames(List<BundleEntry> entries, Mount mount)
    {
        if (entries is not [{ Kind: BundleKind.Regular } file])
            return entries;
        var name = mount.Volume?.Subpath ?? "";
        return FileBundle.IsRelative(name)
            ? [file with { Name = name }]
            : throw new IOException("a single file needs a mount with a subpath");
    }
}
