using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Core.Primitives.Linux;

#pragma warning disable IDE1006 // The names are those of the manual pages.

public static partial class LibC
{
    public const int SIGHUP = 1, SIGINT = 2, SIGKILL = 9, SIGTERM = 15, SIGCONT = 18;
    public const nint SIG_DFL = 0, SIG_IGN = 1;
    public const int WNOHANG = 1, PR_SET_CHILD_SUBREAPER = 36;
    public const int CLONE_NEWNS = 0x20000, CLONE_NEWNET = 0x40000000;

    /// <summary>A thread must unshare this, its working directory, before it enters a mount namespace.</summary>
    public const int CLONE_FS = 0x200;

    [LibraryImport("libc")]
    public static partial int getpid();

    /// <param name="pid">negative for a process group</param>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int kill(int pid, int signal);

    [LibraryImport("libc")]
    public static partial nint signal(int signal, nint handler);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int waitpid(int pid, out int status, int options);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setsid();

    [LibraryImport("libc")]
    public static partial int prctl(int option, nuint value, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc")]
    public static partial uint umask(uint mask);

    [LibraryImport("libc")]
    public static partial int madvise(nuint start, nuint length, int advice);

    [LibraryImport("libc")]
    public static partial int mprotect(nuint start, nuint length, int protection);

    [LibraryImport("libc")]
    public static partial int malloc_trim(nuint padding);

    [LibraryImport("libc")]
    public static partial int mallopt(int parameter, int value);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int unshare(int kinds);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setns(SafeFileHandle ns, int kind);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int chroot(string path);

    [LibraryImport("libc")]
    public static partial uint geteuid();

    // The C library applies the next three to all threads.
    [LibraryImport("libc", SetLastError = true)]
    public static partial int setgroups(nuint count, ReadOnlySpan<uint> groups);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setgid(uint group);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setuid(uint user);

    [LibraryImport("libc")]
    public static partial int sigfillset(nint signals);

    [LibraryImport("libc")]
    public static partial int sigemptyset(nint signals);

    // The remaining functions return 0 or an error number.
    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int posix_spawn(
        out int pid, string path, nint actions, nint attributes, string?[] arguments, string?[] environment);

    [LibraryImport("libc")]
    public static partial int posix_spawn_file_actions_init(nint actions);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int posix_spawn_file_actions_addopen(nint actions, int fd, string path, int flags, uint mode);

    [LibraryImport("libc")]
    public static partial int posix_spawn_file_actions_adddup2(nint actions, int from, int to);

    [LibraryImport("libc")]
    public static partial int posix_spawnattr_init(nint attributes);

    [LibraryImport("libc")]
    public static partial int posix_spawnattr_setflags(nint attributes, short flags);

    [LibraryImport("libc")]
    public static partial int posix_spawnattr_setsigdefault(nint attributes, nint signals);

    [LibraryImport("libc")]
    public static partial int posix_spawnattr_setsigmask(nint attributes, nint signals);
}
