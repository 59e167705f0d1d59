using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;

namespace Orchestrator.Core.Primitives.Linux;

/// <summary>Starts a third-party program of the host, such as restic or lego, that cannot outlive the daemon.</summary>
[SupportedOSPlatform("linux")]
public static class HostProgram
{
    /// <summary>The exit code if the program is not installed.</summary>
    public const int NotFound = 127;

    /// <summary>If the program exhausts the memory, the kernel must kill the program, not a task.</summary>
    private const string WithoutOomProtection = """{ echo 500 >/proc/self/oom_score_adj; } 2>/dev/null; exec "$@" """;

    public static ProcessStartInfo StartInfo(string setPriv, IEnumerable<string> command)
    {
        // SIGKILL, because a restic that shuts down gracefully could save the truncated input of a dead daemon.
        var start = ChildProcess.Piped(
            setPriv, ["--pdeathsig", "KILL", "--", "/bin/sh", "-c", WithoutOomProtection, "sh", .. command]);
        // The daemon's own cloud credentials must not be used on a user's behalf.
        foreach (var name in start.Environment.Keys.Where(name => !IsInherited(name)).ToArray())
            start.Environment.Remove(name);
        return start;
    }

    /// <summary>The kernel kills the child when the thread that started it ends, so that thread waits for it.</summary>
    /// <param name="failure">creates the exception for the reason why the program cannot be started</param>
    public static Task<ChildProcess> StartAsync(ProcessStartInfo start, Func<string, Exception> failure)
    {
        var started = new TaskCompletionSource<ChildProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() =>
        {
            try
            {
                var process = ChildProcess.Start(start);
                var exited = process.WaitForExitAsync(CancellationToken.None);
                started.SetResult(process);
                exited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
            }
            catch (Win32Exception e)
            {
                started.SetException(failure(e.Message));
            }
        }) { IsBackground = true, Name = "host program" }.Start();
        return started.Task;
    }

    private static bool IsInherited(string name) =>
        name.ToUpperInvariant() is "HTTP_PROXY" or "HTTPS_PROXY" or "NO_PROXY" or "SSL_CERT_FILE" or "SSL_CERT_DIR";
}
