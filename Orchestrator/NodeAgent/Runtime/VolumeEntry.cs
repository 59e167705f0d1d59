using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// An open file, directory or link in a volume. Tasks can replace a volume's entries at any moment, so the daemon
/// accesses them only through handles, and follows no link.
/// </summary>
/// <remarks>Every method throws <see cref="IOException"/> if a system call fails.</remarks>
internal sealed class VolumeEntry : IDisposable
{
    private readonly SafeFileHandle _handle;
    private readonly Statx _status;

    private VolumeEntry(int descriptor)
    {
        _handle = new SafeFileHandle(descriptor, ownsHandle: true);
        if (LibC.statx(descriptor, "", LibC.AT_EMPTY_PATH, LibC.STATX_BASIC_STATS, out _status) == 0)
            return;
        var failure = ErrnoException();
        _handle.Dispose();
        throw failure;
    }

    public bool IsDirectory => Type == 4; // S_IFDIR >> 12

    public bool IsFile => Type == 8; // S_IFREG >> 12

    /// <summary>The permission bits. Like the other attributes, they are read once, when the entry is opened.</summary>
    public UnixFileMode Mode => (UnixFileMode)(_status.Mode & 0xfff);

    public uint User => _status.User;

    public uint Group => _status.Group;

    public ulong Device => _status.FileSystem;

    /// <summary>A path to this open entry, for calls that take no handle. Never use it for a link.</summary>
    public string HandlePath => $"/proc/self/fd/{Descriptor}";

    /// <summary>The <see cref="HandlePath"/> for a child process, which does not inherit the descriptor.</summary>
    public string HandlePathForChild => $"/proc/{Environment.ProcessId}/fd/{Descriptor}";

    public bool IsEmpty => !Names().Any();

    private int Type => _status.Mode >> 12;

    private int Descriptor => (int)_handle.DangerousGetHandle();

    /// <summary>Follows links, because only the host controls the path of the volume itself.</summary>
    public static VolumeEntry OpenRoot(string path)
    {
        var descriptor = LibC.openat(LibC.AT_FDCWD, LibC.CString(path), LibC.O_PATH | LibC.O_CLOEXEC);
        return descriptor >= 0 ? new VolumeEntry(descriptor) : throw ErrnoException();
    }

    /// <summary>Opens a file or directory below the root. Missing directories get the root's owner and mode.</summary>
    public static VolumeEntry OpenSubpath(string volume, string subpath)
    {
        var names = subpath.Split('/', StringSplitOptions.RemoveEmptyEntries);
        if (subpath.StartsWith('/') || names.Contains("..") || subpath.Contains('\0', StringComparison.Ordinal))
            throw new IOException("it must be a relative path without \"..\"");
        using var root = OpenRoot(volume);
        var current = OpenRoot(root.HandlePath);
        foreach (var name in names)
        {
            using var parent = current;
            current = parent.Open(name) ?? parent.CreateDirectory(name, root);
            if (current.IsDirectory || current.IsFile)
                continue;
            current.Dispose();
            throw new IOException($"{name} is a symbolic link or a special file");
        }
        return current;
    }

    /// <summary>The entries of a directory, each open until the next one is read.</summary>
    public IEnumerable<VolumeEntry> Children()
    {
        foreach (var name in Names())
        {
            using var child = Open(name);
            if (child is not null)
                yield return child;
        }
    }

    /// <param name="user"><see cref="uint.MaxValue"/> keeps the owner</param>
    public void SetOwnerAndMode(uint user, uint group, UnixFileMode mode)
    {
        if (LibC.fchownat(Descriptor, "", user, group, LibC.AT_EMPTY_PATH) != 0)
            throw ErrnoException();
        ChangeMode(mode);
    }

    public void ChangeMode(UnixFileMode mode)
    {
        if (LibC.chmod(HandlePath, (uint)mode) != 0)
            throw ErrnoException();
    }

    /// <summary>Replaces a host path, and any mounts on it, with an empty mount point that fits this entry.</summary>
    public void RecreateMountPoint(string path)
    {
        TaskFolder.Unmount(path);
        if (Directory.Exists(path))
            Directory.Delete(path);
        File.Delete(path);
        SystemCalls.CreateMountPoint(path, isFile: !IsDirectory);
    }

    public void Dispose() => _handle.Dispose();

    /// <inheritdoc cref="Open(byte[])"/>
    public VolumeEntry? Open(string name) => Open(LibC.CString(name));

    /// <returns>null if there is no such entry</returns>
    private VolumeEntry? Open(byte[] name)
    {
        var descriptor = LibC.openat(Descriptor, name, LibC.O_PATH | LibC.O_NOFOLLOW | LibC.O_CLOEXEC);
        if (descriptor >= 0)
            return new VolumeEntry(descriptor);
        return Errno.Last == Errno.ENOENT ? null : throw ErrnoException();
    }

    private VolumeEntry CreateDirectory(string name, VolumeEntry template)
    {
        var isNew = FileCalls.CreateDirectory(_handle, name, template.Mode);
        if (!isNew && Errno.Last != Errno.EEXIST)
            throw ErrnoException();
        var created = Open(name) ?? throw new IOException($"{name} was deleted while it was created");
        try
        {
            if (isNew && created.IsDirectory)
                created.SetOwnerAndMode(template.User, template.Group, template.Mode);
            return created;
        }
        catch
        {
            created.Dispose();
            throw;
        }
    }

    /// <summary>The entry names as NUL-terminated bytes, because they need not be UTF-8.</summary>
    private IEnumerable<byte[]> Names()
    {
        var directory = LibC.opendir(HandlePath);
        if (directory == 0)
            throw ErrnoException();
        try
        {
            nint entry;
            while ((entry = LibC.readdir(directory)) != 0)
            {
                byte[] name = [.. LibC.NameOf(entry), 0];
                if (name is not ([(byte)'.', 0] or [(byte)'.', (byte)'.', 0]))
                    yield return name;
            }
            if (Errno.Last != 0)
                throw ErrnoException();
        }
        finally
        {
            _ = LibC.closedir(directory);
        }
    }

    private static IOException ErrnoException() => new(Errno.Message);
}
