using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Creates the missing volume subpaths of a container when it starts, because an init container may create them first.
/// Docker Engine before 26 has no subpaths, and a plain bind mount would follow a symlink that a task has planted. So
/// they are emulated: this class opens each subpath and bind-mounts the open handle (a pin), which the engine mounts.
/// </summary>
/// <param name="root">holds a record file per container ID, and a tmpfs with the pins per container name. Pins expose
/// the data of volumes: nothing here may ever be deleted recursively</param>
internal sealed class VolumeSubpaths(string root)
{
    private const UnixFileMode TraverseOnly = (UnixFileMode)0b111_001_001;

    /// <summary>Outside the daemon's runtime directory, which systemd and the package delete recursively.</summary>
    public static VolumeSubpaths Of(ClusterId cluster) => new($"/run/swarmnet-subpaths/{cluster}");

    public IEnumerable<string> ContainerIds =>
        Directory.Exists(root) ? [.. Directory.EnumerateFiles(root).Select(path => Path.GetFileName(path))] : [];

    public string PinDirectoryOf(string containerName) => Path.Combine(root, containerName);

    /// <summary>Creates a container, and records its subpaths.</summary>
    /// <param name="isEmulated">the engine lacks subpaths; otherwise the path of the pins is empty</param>
    /// <exception cref="RuntimeException">Rejected: the subpaths cannot be emulated</exception>
    public async Task<string> CreateAsync(
        RuntimeTask task, ImmutableArray<HostVolume> volumes, bool isEmulated, Func<Task<string>> create)
    {
        var mounts = task.Container.Mounts.Where(SubpathMounts.IsSubpath).ToArray();
        var accessible = volumes.Where(volume => SubpathMounts.IsSubpath(volume.Mount)).ToArray();
        if (isEmulated && mounts.Except(accessible.Select(volume => volume.Mount)).FirstOrDefault() is { } unsupported)
            throw new RuntimeException(RuntimeFailure.Rejected,
                $"mount at {unsupported.Target}: before Docker Engine 26, "
                + "volume-subpath requires a local volume without driver options, and swarmnet running as root");
        if (accessible.Length == 0 || (!isEmulated && LibC.geteuid() != 0))
            return await create(); // no subpaths, or the daemon cannot access them and leaves them to the engine
        var pins = isEmulated ? PinDirectoryOf(task.Name) : "";
        try
        {
            RejectOnIoError(() => CreatePlaceholders(pins, accessible.Length));
            var id = await create();
            RejectOnIoError(() => SaveRecord(id, pins, accessible));
            return id;
        }
        catch
        {
            RemovePins(pins);
            throw;
        }
    }

    /// <summary>Runs before each start. Does nothing for a container without subpaths.</summary>
    /// <exception cref="RuntimeException">Rejected: a subpath is invalid, or contains a link</exception>
    public void Prepare(string containerId)
    {
        if (Load(containerId) is not { } record)
            return;
        var pins = record.Text("pins");
        foreach (var (index, (volume, subpath)) in record.All("volume").Zip(record.All("subpath")).Index())
            try
            {
                using var entry = VolumeEntry.OpenSubpath(volume, subpath);
                if (pins.Length > 0)
                    Pin(entry, $"{pins}/{index}");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A newer engine follows links within the volume, and reports its own errors.
                if (pins.Length > 0)
                    throw new RuntimeException(
                        RuntimeFailure.Rejected, $"cannot mount volume subpath {subpath}: {e.Message}", e);
            }
    }

    /// <summary>Runs after the container was removed.</summary>
    public void Release(string containerId)
    {
        if (Load(containerId) is not { } record)
            return;
        RemovePins(record.Text("pins"));
        File.Delete(Path.Combine(root, containerId));
    }

    private FieldFile? Load(string containerId) =>
        containerId.All(char.IsAsciiHexDigit) && Path.Combine(root, containerId) is var path && File.Exists(path)
            ? FieldFile.Load(path)
            : null;

    /// <summary>The source of a bind mount must exist. An engine that cannot see this tmpfs could not see the pins
    /// either, and then refuses the container instead of giving it an empty directory.</summary>
    private void CreatePlaceholders(string pins, int count)
    {
        Directory.CreateDirectory(root, TraverseOnly);
        if (pins.Length == 0)
            return;
        RemovePins(pins);
        Directory.CreateDirectory(pins, TraverseOnly);
        if (LibC.mount("swarmnet", pins, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV, "mode=700,size=64k") != 0)
            throw new IOException(Errno.Message);
        for (var index = 0; index < count; index++)
            Directory.CreateDirectory($"{pins}/{index}");
    }

    private void SaveRecord(string containerId, string pins, HostVolume[] volumes)
    {
        for (var index = 0; pins.Length > 0 && index < volumes.Length; index++)
            Directory.Delete($"{pins}/{index}"); // the placeholder: Prepare creates the real pin
        var record = new FieldFile();
        record.Add("pins", pins);
        record.AddAll("volume", volumes.Select(volume => volume.Directory));
        record.AddAll("subpath", volumes.Select(volume => volume.Mount.Volume!.Subpath));
        record.Save(Path.Combine(root, containerId));
    }

    private static void Pin(VolumeEntry entry, string pin)
    {
        TaskFolder.Unmount(pin);
        if (Directory.Exists(pin))
            Directory.Delete(pin);
        File.Delete(pin);
        if (entry.IsDirectory)
            Directory.CreateDirectory(pin);
        else
            File.Open(pin, FileMode.CreateNew).Dispose();
        if (LibC.mount(entry.HandlePath, pin, null, LibC.MS_BIND, null) == 0)
            return;
        var failure = new IOException(Errno.Message);
        TaskFolder.Unmount(Path.GetDirectoryName(pin)!); // nothing may start with the empty mount point
        throw failure;
    }

    private static void RemovePins(string pins)
    {
        if (pins.Length == 0)
            return;
        TaskFolder.Unmount(pins);
        try
        {
            Directory.Delete(pins);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is gone already, or stays as an empty directory until the host restarts.
        }
    }

    private static void RejectOnIoError(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RuntimeException(
                RuntimeFailure.Rejected, $"cannot prepare the subpaths of the volumes: {e.Message}", e);
        }
    }
}
