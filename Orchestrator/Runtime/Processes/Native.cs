using System.Runtime.InteropServices;

namespace Orchestrator.Runtime.Processes;

/// <summary>
/// The few calls of the C library that .NET has no name for. Blittable, so that the shim pays nothing for them.
/// </summary>
internal static partial class Native
{
    internal const int SigKill = 9;

    /// <summary>File descriptors do not survive an exec.</summary>
    internal const int CloseOnExec = 0x80000;

    internal const int NoHang = 1;
    internal const int ErrorInterrupted = 4;
    internal const int ErrorNoProcess = 3;
    internal const int SetChildSubreaper = 36;
    internal const int GetFdFlags = 1;
    internal const int FdCloseOnExec = 1;
    internal const short PollIn = 1;

    internal const int NewNetwork = 0x40000000;
    internal const int NewMounts = 0x20000;

    /// <summary><c>NS_GET_USERNS</c>: opens the user namespace that owns a namespace.</summary>
    internal const nuint GetOwningNamespace = 0xb701;

    /// <summary>The thread's current directory is its own; needed before it enters other mounts.</summary>
    internal const int OwnDirectory = 0x200;

    internal const uint NoSetUser = 2;
    internal const uint NoDevices = 4;
    internal const uint NoPrograms = 8;
    internal const uint Remount = 0x20;
    internal const uint Bind = 0x1000;
    internal const uint Recursive = 0x4000;
    internal const uint Slave = 0x80000;

    /// <summary><c>MNT_DETACH | UMOUNT_NOFOLLOW</c>.</summary>
    internal const int LazyUnmount = 2 | 8;

    /// <summary><c>X_OK</c>.</summary>
    internal const int MayExecute = 1;

    internal const int InternetFamily = 2;
    internal const int Datagrams = 2;
    internal const nuint SetInterfaceFlags = 0x8914;

    /// <summary><c>struct ifreq</c>: the name, then here the flags.</summary>
    internal const int InterfaceRequestBytes = 40;

    internal const int InterfaceNameBytes = 16;
    internal const byte InterfaceUp = 1;

    [StructLayout(LayoutKind.Sequential)]
    internal struct PollFd
    {
        internal int Fd;
        internal short Events;
        internal short Returned;
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    internal static partial int Kill(int pid, int signal);

    [LibraryImport("libc", EntryPoint = "umask")]
    internal static partial uint FileMask(uint mask);

    [LibraryImport("libc", EntryPoint = "setsid", SetLastError = true)]
    internal static partial int SetSid();

    [LibraryImport("libc", EntryPoint = "geteuid")]
    internal static partial uint EffectiveUser();

    /// <summary>Of the link itself, where the path is one.</summary>
    [LibraryImport("libc", EntryPoint = "lchown", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int ChangeOwner(string path, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "signal")]
    internal static partial nint Signal(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "prctl")]
    internal static partial int ProcessControl(int option, nuint value, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    internal static partial int WaitPid(int pid, out int status, int options);

    [LibraryImport("libc", EntryPoint = "pipe2", SetLastError = true)]
    internal static partial int Pipe([Out] int[] ends, int flags);

    [LibraryImport("libc", EntryPoint = "dup2")]
    internal static partial int Duplicate(int from, int to);

    [LibraryImport("libc", EntryPoint = "close")]
    internal static partial int Close(int fd);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    internal static partial int FileControl(int fd, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    internal static partial nint Read(int fd, [Out] byte[] buffer, nint count);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    internal static partial nint Write(int fd, byte[] buffer, nint count);

    [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
    internal static partial int Poll([In, Out] PollFd[] fds, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    internal static partial int Unshare(int kinds);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    internal static partial int SetNamespace(int fd, int kind);

    [LibraryImport("libc", EntryPoint = "mount", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Mount(string source, string target, string? type, nuint flags, string? data);

    [LibraryImport("libc", EntryPoint = "umount2", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Unmount(string target, int flags);

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    internal static partial int Socket(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    internal static partial int Control(int fd, nuint request, [In, Out] byte[] argument);
}
