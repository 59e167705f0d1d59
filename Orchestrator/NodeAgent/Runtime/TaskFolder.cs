using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A task's private folder on this host, with its secrets and configs as files.</summary>
public sealed record TaskFolder(
    string Path, ImmutableArray<FileReference> Secrets, ImmutableArray<FileReference> Configs)
{
    private const string SecretsTarget = "/run/secrets";

    private const UnixFileMode FolderMode = DurableFile.OwnerOnlyDirectory;

    private const uint ExecuteBits = 0b001_001_001;

    /// <summary>The folder has an executable file, but its file system is mounted <c>noexec</c>.</summary>
    public bool IsNoExec { get; init; }

    /// <summary>The files and folders that <c>stack deploy</c> has uploaded for relative bind mounts.</summary>
    public ImmutableArray<MountedFile> Uploads { get; init; } = [];

    public string SecretsPath => System.IO.Path.Combine(Path, "secrets");

    public string ConfigsPath => System.IO.Path.Combine(Path, "configs");

    public IEnumerable<MountedFile> Files =>
    [
        .. Secrets.Select(item => FileOf(item, SecretsPath, SecretsTarget)),
        .. Configs.Select(item => FileOf(item, ConfigsPath, "/")),
        .. Uploads,
    ];

    public TaskFolder DetectNoExec() => this with
    {
        IsNoExec = Files.Any(file => file.IsExecutable && LibC.access(file.ExecutablePath, LibC.X_OK) != 0),
    };

    /// <summary>For a task that runs as a host process: lifts <c>noexec</c> from this folder by a bind mount onto
    /// itself. If the daemon may not mount, the task can still read its files.</summary>
    internal void AllowExecution()
    {
        if (IsNoExec && LibC.mount(Path, Path, null, LibC.MS_BIND, null) == 0)
            _ = LibC.mount(
                "none", Path, null, LibC.MS_REMOUNT | LibC.MS_BIND | LibC.MS_NOSUID | LibC.MS_NODEV, null);
    }

    public static void Delete(string path)
    {
        if (!Directory.Exists(path))
            return;
        Unmount(path);
        Directory.Delete(path, recursive: true);
    }

    internal static void Unmount(string path)
    {
        while (LibC.umount2(path, LibC.MNT_DETACH | LibC.UMOUNT_NOFOLLOW) == 0)
        {
            // An interrupted attempt may have left a second mount.
        }
    }

    /// <summary>For a process task: makes its user the owner and only reader of the files.</summary>
    internal void SetOwner(uint user, uint group)
    {
        foreach (var folder in Directory.EnumerateDirectories(Path, "*", SearchOption.AllDirectories).Prepend(Path))
            SetOwnerAndMode(folder, user, group, FolderMode);
        foreach (var file in Directory.EnumerateFiles(Path, "*", SearchOption.AllDirectories))
            SetOwnerAndMode(file, user, group, (File.GetUnixFileMode(file) & FolderMode) | UnixFileMode.UserRead);
    }

    public static void SetOwnerAndMode(string path, uint user, uint group, UnixFileMode mode)
    {
        if (LibC.geteuid() == 0 && LibC.lchown(path, user, group) != 0)
            throw new IOException($"cannot change the owner of {path} to user {user}: {Errno.Message}");
        File.SetUnixFileMode(path, mode);
    }

    /// <summary>The file's path below the folder mirrors its target, so that a process task can find it.</summary>
    private static MountedFile FileOf(FileReference reference, string folder, string targetBase)
    {
        var target = System.IO.Path.GetFullPath(reference.Target, targetBase);
        var below = System.IO.Path.GetFullPath(reference.Target, "/");
        return new MountedFile(folder + below, target, (reference.Mode & ExecuteBits) != 0);
    }
}

/// <param name="Path">on this host</param>
/// <param name="Target">in a container</param>
public sealed record MountedFile(string Path, string Target, bool IsExecutable)
{
    /// <summary>The file on which <c>noexec</c> is tested. For a folder: one of its executable files.</summary>
    public string ExecutablePath { get; init; } = Path;
}
