using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Primitives.Archives;

namespace Orchestrator.Runtime;

/// <summary>
/// An open file, directory or link in a volume. Tasks can replace what is in a volume at any moment, so root reaches
/// entries only through handles, and follows no link.
/// </summary>
/// <remarks>Every method throws <see cref="IOException"/> if the kernel refuses.</remarks>
internal sealed partial class VolumeEntry : IDisposable
{
    private const int CurrentDirectory = -100;
    private const int EmptyPath = 0x1000;
    private const int PathOnly = 0x200000;
    private const int CloseOnExec = 0x80000;
    private const uint BasicFacts = 0x7ff;
    private const int StatxBytes = 256;

    /// <summary>Of <c>d_name</c> in <c>struct dirent</c>.</summary>
    private const int NameOffset = 19;

    private static readonly byte[] NoName = [0];

    private readonly SafeFileHandle _handle;
    private readonly byte[] _status = new byte[StatxBytes];

    private VolumeEntry(int descriptor)
    {
        _handle = new SafeFileHandle(descriptor, ownsHandle: true);
        if (Statx(descriptor, NoName, EmptyPath, BasicFacts, _status) == 0)
            return;
        var failure = Failure();
        _handle.Dispose();
        throw failure;
    }

    public bool IsDirectory => Type == 4;

    public bool IsFile => Type == 8;

    /// <summary>When it was opened, as the other facts.</summary>
    public UnixFileMode Mode => (UnixFileMode)(BitConverter.ToUInt16(_status, 28) & 0xfff);

    public uint User => BitConverter.ToUInt32(_status, 20);

    public uint Group => BitConverter.ToUInt32(_status, 24);

    public ulong Device => BitConverter.ToUInt64(_status, 136);

    /// <summary>Names this very entry, for calls that take no handle. Never use it for a link.</summary>
    public string HandlePath => $"/proc/self/fd/{Descriptor}";

    public bool IsEmpty => !Names().Any();

    private int Type => BitConverter.ToUInt16(_status, 28) >> 12;

    private int Descriptor => (int)_handle.DangerousGetHandle();

    private static int NoFollow => RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x8000 : 0x20000;

    /// <summary>Follows links: the path of the volume itself is the host's.</summary>
    public static VolumeEntry OpenRoot(string path) =>
        OpenAt(CurrentDirectory, Terminated(path), PathOnly | CloseOnExec, 0) is var descriptor and >= 0
            ? new VolumeEntry(descriptor)
            : throw Failure();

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
            current = parent.Open(Terminated(name)) ?? parent.CreateDirectory(name, root);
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
    public void Change(uint user, uint group, UnixFileMode mode)
    {
        if (ChangeOwnerAt(Descriptor, NoName, user, group, EmptyPath) != 0)
            throw Failure();
        ChangeMode(mode);
    }

    public void ChangeMode(UnixFileMode mode)
    {
        if (ChangeMode(HandlePath, (uint)mode) != 0)
            throw Failure();
    }

    public void Dispose() => _handle.Dispose();

    /// <returns>null if there is no such entry</returns>
    private VolumeEntry? Open(byte[] name) =>
        OpenAt(Descriptor, name, PathOnly | NoFollow | CloseOnExec, 0) is var descriptor and >= 0
            ? new VolumeEntry(descriptor)
            : Marshal.GetLastPInvokeError() == FileCalls.NoSuchFile ? null : throw Failure();

    private VolumeEntry CreateDirectory(string name, VolumeEntry model)
    {
        var isNew = FileCalls.CreateDirectory(_handle, name, model.Mode);
        if (!isNew && Marshal.GetLastPInvokeError() != FileCalls.AlreadyExists)
            throw Failure();
        var created = Open(Terminated(name)) ?? throw new IOException($"{name} was deleted while it was created");
        try
        {
            if (isNew && created.IsDirectory)
                created.Change(model.User, model.Group, model.Mode);
            return created;
        }
        catch
        {
            created.Dispose();
            throw;
        }
    }

    /// <summary>As terminated bytes, because names need not be UTF-8.</summary>
    private IEnumerable<byte[]> Names()
    {
        var directory = OpenDirectory(HandlePath);
        if (directory == 0)
            throw Failure();
        try
        {
            while (ReadDirectory(directory) is var entry and not 0)
                if (NameOf(entry) is var name and not ([(byte)'.', 0] or [(byte)'.', (byte)'.', 0]))
                    yield return name;
            if (Marshal.GetLastPInvokeError() != 0)
                throw Failure();
        }
        finally
        {
            _ = CloseDirectory(directory);
        }
    }

    private static byte[] NameOf(nint entry)
    {
        var length = 0;
        while (Marshal.ReadByte(entry, NameOffset + length) != 0)
            length++;
        var name = new byte[length + 1];
        Marshal.Copy(entry + NameOffset, name, 0, length);
        return name;
    }

    private static byte[] Terminated(string name) => Encoding.UTF8.GetBytes(name + '\0');

    private static IOException Failure() => new(Marshal.GetLastPInvokeErrorMessage());

    [LibraryImport("libc", EntryPoint = "openat", SetLastError = true)]
    private static partial int OpenAt(int parent, byte[] name, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true)]
    private static partial int Statx(int parent, byte[] name, int flags, uint mask, [Out] byte[] status);

    [LibraryImport("libc", EntryPoint = "fchownat", SetLastError = true)]
    private static partial int ChangeOwnerAt(int parent, byte[] name, uint user, uint group, int flags);

    [LibraryImport("libc", EntryPoint = "chmod", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeMode(string path, uint mode);

    [LibraryImport("libc", EntryPoint = "opendir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint OpenDirectory(string path);

    [LibraryImport("libc", EntryPoint = "readdir", SetLastError = true)]
    private static partial nint ReadDirectory(nint directory);

    [LibraryImport("libc", EntryPoint = "closedir")]
    private static partial int CloseDirectory(nint directory);
}
