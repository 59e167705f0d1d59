using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>System calls of the shim, the parent process that supervises one task, like containerd's shim.</summary>
internal static class ShimProcess
{
    /// <summary>022 in octal: what programs expect; the daemon's own mask is stricter.</summary>
    private const uint DefaultUmask = 0x12;

    private static readonly int[] TerminationSignals = [1, 2, 3, 15];

    /// <summary>How long an unkillable process (stuck in the kernel) may delay writing the exit code.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Leaves the daemon's session, closes inherited descriptors and ignores termination signals.</summary>
    internal static void Detach()
    {
        _ = LibC.setsid();
        _ = LibC.umask(DefaultUmask);
        foreach (var signal in TerminationSignals)
            LibC.signal(signal, LibC.SIG_IGN);
        _ = LibC.prctl(LibC.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); // so that the task's orphans can still be tracked
        Directory.SetCurrentDirectory("/");
        foreach (var entry in Directory.GetFiles("/proc/self/fd"))
            if (int.TryParse(Path.GetFileName(entry), out var fd) && fd > 2 && IsInherited(fd))
                _ = LibC.close(fd);
    }

    /// <summary>.NET opens everything with close-on-exec, so any other descriptor came from the parent.</summary>
    private static bool IsInherited(int fd)
    {
        var flags = LibC.fcntl(fd, LibC.F_GETFD, 0);
        return flags >= 0 && (flags & LibC.FD_CLOEXEC) == 0;
    }

    /// <summary>Redirects stdin, stdout, stderr and .NET's duplicates of them to <c>/dev/null</c>.</summary>
    internal static void CloseStandardStreams()
    {
        using var devNull = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        string[] standard = [Target("0"), Target("1"), Target("2")];
        foreach (var entry in Directory.GetFiles("/proc/self/fd"))
            if (standard.Contains(Target(Path.GetFileName(entry))) && int.TryParse(Path.GetFileName(entry), out var fd))
                _ = LibC.dup2((int)devNull.DangerousGetHandle(), fd);

        static string Target(string fd) => new FileInfo($"/proc/self/fd/{fd}").LinkTarget ?? "";
    }

    /// <summary>Reaps every child, the adopted ones too, until this one has ended.</summary>
    /// <returns>its exit code, 128 + n after signal n</returns>
    internal static int AwaitExit(int pid)
    {
        while (true)
        {
            var ended = LibC.waitpid(-1, out var status, 0);
            if (ended == pid)
                return ExitCode(status);
            if (ended < 0 && Errno.Last != Errno.EINTR)
                return -1;
        }
    }

    /// <summary>Kills the task's remaining processes. Orphans are reparented to the shim and killed too.</summary>
    internal static void KillRemaining(int pid, TaskCgroup cgroup)
    {
        _ = LibC.kill(-pid, LibC.SIGKILL);
        cgroup.Kill();
        var start = Environment.TickCount64;
        while (Environment.TickCount64 - start < KillTimeout.TotalMilliseconds)
        {
            while (LibC.waitpid(-1, out _, LibC.WNOHANG) > 0)
                continue;
            if (LibC.waitpid(-1, out _, LibC.WNOHANG) < 0)
                return;
            foreach (var entry in ProcFiles.Descendants(Environment.ProcessId))
                _ = LibC.kill(entry.Pid, LibC.SIGKILL);
            Sleep(milliseconds: 5);
        }
    }

    internal static void Sleep(int milliseconds) => _ = Posix.poll([], 0, milliseconds);

    private static int ExitCode(int status)
    {
        var signal = status & 0x7f;
        return signal == 0 ? (status >> 8) & 0xff : 128 + signal;
    }
}
