using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.Processes;
using static Orchestrator.NodeAgent.Runtime.Processes.SystemCalls;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// Manages scratch volumes (Kubernetes' emptyDir). Each is a plain directory, <c>ROOT/TASK/NAME</c>, and is not
/// registered as a volume with the runtime. All methods are idempotent, so they can be retried after a crash.
/// </summary>
/// <param name="agentDirectory">ROOT is outside it, because <c>leave --force</c> deletes it while tasks run</param>
public sealed class ScratchVolumes(string agentDirectory)
{
    private const UnixFileMode Everyone = (UnixFileMode)0b111_111_111;

    private readonly string _root = Path.TrimEndingDirectorySeparator(agentDirectory) + "-scratch";

    public ImmutableArray<TaskId> Tasks => Directory.Exists(_root)
        ? [.. Directory.EnumerateDirectories(_root).Select(path => new TaskId(Path.GetFileName(path)))]
        : [];

    public static bool IsRoot => LibC.geteuid() == 0;

    public string DirectoryOf(TaskId task) => Path.Combine(_root, task.Value);

    /// <param name="engineMounts">the engine's mount namespace, if it is not the daemon's</param>
    /// <param name="bindsSubpaths">whether to bind-mount the subpaths. Set it just before the engine starts the
    /// container, because an earlier container may have created or replaced a subpath</param>
    /// <exception cref="RuntimeException">Rejected: a system call failed</exception>
    public static Task CreateAsync(ImmutableArray<ScratchMount> mounts, string? engineMounts, bool bindsSubpaths) =>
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
                    if (bindsSubpaths && mount.Subpath.Length > 0)
                        BindSubpath(mount);
                }
                catch (Exception e) when (
                    e is IOException or UnauthorizedAccessException or Win32Exception or TaskAccessException)
                {
                    throw RuntimeException.Rejected($"scratch volume at {mount.Target}: {e.Message}", e);
                }
            return true;
        });

    /// <summary>All of the task's containers must have stopped.</summary>
    /// <exception cref="IOException">some files remain</exception>
    public async Task DeleteAsync(TaskId task, CancellationToken ct)
    {
        var directory = DirectoryOf(task);
        if (!Directory.Exists(directory))
            return;
        // Deleting a mount point also detaches the mounts on it in other namespaces.
        foreach (var entry in Directory.GetFileSystemEntries(directory))
            TaskFolder.Unmount(entry);
        // Use rm, because .NET can delete neither names that are not UTF-8 nor trees deeper than PATH_MAX.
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
            // Prepare it under a temporary name. An existing volume is left alone, as the task may have set its mode.
            var staging = mount.Directory + "~";
            Directory.CreateDirectory(Path.GetDirectoryName(mount.Directory)!, DurableFile.OwnerOnlyDirectory);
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

    /// <summary>Bind-mounts the subpath at a host path that the task cannot change. Otherwise the task could replace
    /// the subpath with a symbolic link, and the engine would follow that link to any host file.</summary>
    private static void BindSubpath(ScratchMount mount)
    {
        using var source = OpenSubpath(mount);
        source.RecreateMountPoint(mount.StagingPath);
        Mount(source.HandlePath, mount.StagingPath, LibC.MS_BIND, $"mount the subpath {mount.Subpath}");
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
}
