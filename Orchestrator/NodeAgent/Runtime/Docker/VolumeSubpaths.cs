using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Creates the missing volume subpaths of a container. That happens at its start, because an init container may create
/// them first. Docker Engine before 26 has no subpaths, and a plain bind mount would follow a symlink that a task has
/// planted. Like the kubelet, this class therefore opens each subpath and bind-mounts the open handle on the host. The
/// engine then mounts this staging mount into the container.
/// </summary>
/// <remarks>With a newer engine there are no staging mounts, and each <c>staging</c> path here is empty.</remarks>
/// <param name="root">has a state file per container ID, and a tmpfs with the staging mounts per container name.
/// Those mounts expose the data of volumes, so nothing here may ever be deleted recursively</param>
internal sealed class VolumeSubpaths(string root)
{
    private const string CannotPrepare = "cannot prepare the subpaths of the volumes: ";
    private const string StagingField = "pins";
    private const UnixFileMode TraverseOnly = (UnixFileMode)0b111_001_001;

    /// <summary>Outside the daemon's runtime directory, which systemd and the package delete recursively.</summary>
    public static VolumeSubpaths Of(ClusterId cluster) => new($"/run/swarmnet-subpaths/{cluster}");

    public IEnumerable<string> ContainerIds =>
        Directory.Exists(root) ? [.. Directory.EnumerateFiles(root).Select(path => Path.GetFileName(path))] : [];

    public string StagingDirectoryOf(string containerName) => Path.Combine(root, containerName);

    /// <summary>Creates a container, and records its subpaths.</summary>
    /// <param name="isEmulated">true if the engine has no subpath support, so that staging mounts are needed</param>
    /// <exception cref="RuntimeException">Rejected: the subpaths cannot be emulated</exception>
    public async Task<string> CreateAsync(
        RuntimeTask task, ImmutableArray<HostVolume> volumes, bool isEmulated, Func<Task<string>> create)
    {
        var mounts = task.Container.Mounts.Where(SubpathMounts.IsSubpath).ToArray();
        var accessible = volumes.Where(volume => SubpathMounts.IsSubpath(volume.Mount)).ToArray();
        if (isEmulated && mounts.Except(accessible.Select(volume => volume.Mount)).FirstOrDefault() is { } unsupported)
            throw RuntimeException.Rejected(
                $"mount at {unsupported.Target}: before Docker Engine 26, "
                + "volume-subpath requires a local volume without driver options, and swarmnet running as root");
        if (accessible.Length == 0 || (!isEmulated && LibC.geteuid() != 0))
            return await create(); // no subpaths, or the daemon cannot access them and leaves them to the engine
        var staging = isEmulated ? StagingDirectoryOf(task.Name) : "";
        try
        {
            RuntimeException.RejectOnIoError(CannotPrepare, () => CreatePlaceholders(staging, accessible.Length));
            var id = await create();
            RuntimeException.RejectOnIoError(CannotPrepare, () => SaveState(id, staging, accessible));
            return id;
        }
        catch
        {
            RemoveStaging(staging);
            throw;
        }
    }

    /// <summary>Runs before each start. Does nothing for a container without subpaths.</summary>
    /// <exception cref="RuntimeException">Rejected: a subpath is invalid, or contains a link</exception>
    public void Prepare(string containerId)
    {
        if (LoadState(containerId) is not { } record)
            return;
        var staging = record.Text(StagingField);
        foreach (var (index, (volume, subpath)) in record.All("volume").Zip(record.All("subpath")).Index())
            try
            {
                using var entry = VolumeEntry.OpenSubpath(volume, subpath);
                if (staging.Length > 0)
                    MountHandle(entry, $"{staging}/{index}");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A newer engine follows links within the volume, and reports its own errors.
                if (staging.Length > 0)
                    throw RuntimeException.Rejected($"cannot mount volume subpath {subpath}: {e.Message}", e);
            }
    }

    /// <summary>Runs after the container was removed.</summary>
    public void Release(string containerId)
    {
        if (LoadState(containerId) is not { } record)
            return;
        RemoveStaging(record.Text(StagingField));
        File.Delete(Path.Combine(root, containerId));
    }

    private FieldFile? LoadState(string containerId)
    {
        var path = Path.Combine(root, containerId);
        return containerId.All(char.IsAsciiHexDigit) && File.Exists(path) ? FieldFile.Load(path) : null;
    }

    /// <summary>Creates the bind mount sources, which must exist. They are on a tmpfs, so that an engine that cannot
    /// see the daemon's mounts rejects the container instead of giving it an empty directory.</summary>
    private void CreatePlaceholders(string staging, int count)
    {
        Directory.CreateDirectory(root, TraverseOnly);
        if (staging.Length == 0)
            return;
        RemoveStaging(staging);
        Directory.CreateDirectory(staging, TraverseOnly);
        if (LibC.mount("swarmnet", staging, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV, "mode=700,size=64k") != 0)
            throw new IOException(Errno.Message);
        for (var index = 0; index < count; index++)
            Directory.CreateDirectory($"{staging}/{index}");
    }

    /// <summary>Also deletes the placeholders, which only the container's creation needs. A start without
    /// <see cref="Prepare"/> then fails, instead of mounting an empty directory.</summary>
    private void SaveState(string containerId, string staging, HostVolume[] volumes)
    {
        for (var index = 0; staging.Length > 0 && index < volumes.Length; index++)
            Directory.Delete($"{staging}/{index}");
        var record = new FieldFile();
        record.Add(StagingField, staging);
        record.AddAll("volume", volumes.Select(volume => volume.Directory));
        record.AddAll("subpath", volumes.Select(volume => volume.Mount.Volume!.Subpath));
        record.Save(Path.Combine(root, containerId));
    }

    private static void MountHandle(VolumeEntry entry, string mountPoint)
    {
        entry.RecreateMountPoint(mountPoint);
        if (LibC.mount(entry.HandlePath, mountPoint, null, LibC.MS_BIND, null) == 0)
            return;
        var failure = new IOException(Errno.Message);
        TaskFolder.Unmount(Path.GetDirectoryName(mountPoint)!); // no container may start with an empty source
        throw failure;
    }

    private static void RemoveStaging(string staging)
    {
        if (staging.Length == 0)
            return;
        TaskFolder.Unmount(staging);
        // On failure it is gone already, or stays as an empty directory until the host restarts.
        FileErrors.Try(() => Directory.Delete(staging));
    }
}
