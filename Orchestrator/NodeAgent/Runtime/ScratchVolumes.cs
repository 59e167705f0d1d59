using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// The directories of scratch volumes (Kubernetes' emptyDir): <c>TASK/NAME</c> below the root. No runtime knows them as
/// volumes. Every call can be repeated after a crash.
/// </summary>
/// <param name="agentDirectory">the root is beside it, because a forced leave deletes it while tasks run</param>
public sealed class ScratchVolumes(string agentDirectory)
{
    private const UnixFileMode OwnerOnly = (UnixFileMode)0b111_000_000;
    private const UnixFileMode Everyone = (UnixFileMode)0b111_111_111;

    private readonly string _root = Path.TrimEndingDirectorySeparator(agentDirectory) + "-scratch";

    public ImmutableArray<TaskId> Tasks => Directory.Exists(_root)
        ? [.. Directory.EnumerateDirectories(_root).Select(path => new TaskId(Path.GetFileName(path)))]
        : [];

    public static bool IsRoot => LibC.geteuid() == 0;

    public string DirectoryOf(TaskId task) => Path.Combine(_root, task.Value);

    /// <param name="engineMounts">the engine's mount namespace, if it is not the daemon's</param>
    /// <param name="pinsSubpaths">calls <see cref="Pin"/>. Set just before an engine starts the container: an earlier
    /// container may have created or replaced the subpath</param>
    /// <exception cref="RuntimeException">Rejected: a system call failed</exception>
    public static Task CreateAsync(ImmutableArray<ScratchMount> mounts, string? engineMounts, bool pinsSubpaths) =>
        DedicatedThread.RunIsolatedAsync(() =>
        {
            foreach (var mount in mounts)
                try
                {
                    if (engineMounts is not null)
                    {
                        Check(LibC.unshare(LibC.CLONE_FS), "enter the engine's mount namespace");
                        TaskNamespaces.Enter(engineMounts, LibC.CLONE_NEWNS);
                    }
                    Create(mount);
                    if (pinsSubpaths && mount.Subpath.Length > 0)
                        Pin(mount);
                }
                catch (Exception e) when (
                    e is IOException or UnauthorizedAccessException or Win32Exception or TaskAccessException)
                {
                    throw new RuntimeException(
                        RuntimeFailure.Rejected, $"scratch volume at {mount.Target}: {e.Message}", e);
                }
            return true;
        });

    /// <summary>None of the task's containers may run.</summary>
    /// <exception cref="IOException">some files remain</exception>
    public async Task DeleteAsync(TaskId task, CancellationToken ct)
    {
        var directory = DirectoryOf(task);
        if (!Directory.Exists(directory))
            return;
        // Deleting a mount point also detaches the mounts on it in other namespaces.
        foreach (var entry in Directory.GetFileSystemEntries(directory))
            TaskFolder.Unmount(entry);
        // The framework can delete neither names that are not UTF-8 nor trees deeper than PATH_MAX.
        var start = new ProcessStartInfo("/bin/rm", ["-rf", "--", directory]) { RedirectStandardError = true };
        var errors = new OutputTail();
        try
        {
            using var rm = ChildProcess.Start(start);
            await rm.RunAsync("", token => errors.AddAllAsync(rm.Errors.BaseStream, token), ct);
        }
        catch (Win32Exception e)
        {
            throw new IOException(e.Message, e);
        }
        if (Directory.Exists(directory))
            throw new IOException($"cannot delete {directory}: {errors.Text}");
    }

    private static void Create(ScratchMount mount)
    {
        var mode = mount.Group is null ? Everyone : Everyone | UnixFileMode.SetGroup;
        if (!Directory.Exists(mount.Directory))
        {
            // Renamed when it is complete: the task may change the mode of an existing volume.
            var staging = mount.Directory + "~";
            Directory.CreateDirectory(Path.GetDirectoryName(mount.Directory)!, OwnerOnly);
            Directory.CreateDirectory(staging);
            TaskFolder.SetOwnerAndMode(staging, 0, (uint)(mount.Group ?? 0), mode);
            Directory.Move(staging, mount.Directory);
        }
        if (mount.MemoryBytes is not { } size || IsMounted(mount.Directory))
            return;
        var options = string.Create(CultureInfo.InvariantCulture,
            $"mode={Convert.ToString((int)mode, 8)},gid={mount.Group ?? 0}{(size > 0 ? $",size={size}" : "")}");
        Check(LibC.mount("tmpfs", mount.Directory, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV, options), "mount a tmpfs");
    }

    private static bool IsMounted(string directory)
    {
        using var volume = VolumeEntry.OpenRoot(directory);
        using var parent = VolumeEntry.OpenRoot(Path.GetDirectoryName(directory)!);
        return volume.Device != parent.Device;
    }

    /// <summary>Bind-mounts the subpath out of the task's reach. An engine would follow a link that the task has put in
    /// its place, to any host file.</summary>
    private static void Pin(ScratchMount mount)
    {
        using var source = OpenSubpath(mount);
        TaskFolder.Unmount(mount.Pin);
        if (Directory.Exists(mount.Pin))
            Directory.Delete(mount.Pin);
        File.Delete(mount.Pin);
        if (source.IsDirectory)
            Directory.CreateDirectory(mount.Pin);
        else
            File.WriteAllBytes(mount.Pin, []);
        Check(LibC.mount(source.HandlePath, mount.Pin, null, LibC.MS_BIND, null), $"mount the subpath {mount.Subpath}");
    }

    private static VolumeEntry OpenSubpath(ScratchMount mount)
    {
        try
        {
            return VolumeEntry.OpenSubpath(mount.Directory, mount.Subpath);
        }
        catch (IOException e)
        {
            throw new IOException($"cannot open the subpath {mount.Subpath}: {e.Message}", e);
        }
    }

    private static void Check(int result, string action)
    {
        if (result != 0)
            throw new IOException($"cannot {action}: {Errno.Message}");
    }
}
