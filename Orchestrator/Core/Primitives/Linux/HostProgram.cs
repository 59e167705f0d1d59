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

    public static ProcessStartInfo StartInfo(IEnumerable<string> command)
    {
        var start = ChildProcess.Piped("/bin/sh", ["-c", WithoutOomProtection, "sh", .. command]);
        // This sends SIGKILL. A restic that shuts down gracefully could save the truncated input of a dead daemon.
        start.KillOnParentExit = true;
        // The daemon's own cloud credentials must not be used on a user's behalf.
        foreach (var name in start.Environment.Keys.Where(name => !IsInherited(name)).ToArray())
            start.Environment.Remove(name);
        return start;
    }

    /// <summary>The program gets the namespaces of a thread that .NET keeps, not those of the calling thread.</summary>
    /// <param name="failure">creates the exception for the reason why the program cannot be started</param>
    public static ChildProcess Start(ProcessStartInfo start, Func<string, Exception> failure)
    {
        try
        {
            return ChildProcess.Start(start);
        }
        catch (Win32Exception e)
        {
            throw failure(e.Message);
        }
    }

    private static bool IsInherited(string name) =>
        name.ToUpperInvariant() is "HTTP_PROXY" or "HTTPS_PROXY" or "NO_PROXY" or "SSL_CERT_FILE" or "SSL_CERT_DIR";
}
