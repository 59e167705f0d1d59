using System.Diagnostics;
using System.Runtime.Versioning;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Plugins;

/// <summary>One run of a plugin's program, in a session and process group of its own.</summary>
[SupportedOSPlatform("linux")]
internal sealed class PluginProcess : IDisposable
{
    /// <summary>The subshell waits for EOF on a pipe that only the daemon holds open, and then kills the process group.
    /// So no process survives the daemon, even after SIGKILL, and the group ID is not reused while the daemon may
    /// signal it. The plugin does not inherit the daemon's protection from the OOM killer.</summary>
    private const string Launcher = """
        exec 3<&0 </dev/null 2>&1
        (trap '' HUP INT TERM; read -r _ <&3; kill -s KILL 0) >/dev/null 2>&1 &
        { echo 0 >/proc/self/oom_score_adj; } 2>/dev/null
        exec "$@" 3<&-
        """;

    private readonly ChildProcess _process;

    /// <exception cref="System.ComponentModel.Win32Exception">the process cannot be started</exception>
    public PluginProcess(IEnumerable<string> command, string folder, string socket)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", Launcher, "swarmnet-plugin", .. command])
        {
            WorkingDirectory = folder, RedirectStandardInput = true, RedirectStandardOutput = true,
            StartDetached = true,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = ChildProcess.DefaultPath;
        start.Environment["LANG"] = "C.UTF-8";
        start.Environment["PYTHONUNBUFFERED"] = "1";
        start.Environment["SWARMNET_PLUGIN_SOCKET"] = socket;
        _process = ChildProcess.Start(start);
        Exited = _process.WaitForExitAsync(CancellationToken.None);
    }

    public Task Exited { get; }

    public TextReader Output => _process.Output;

    /// <summary>128 plus the number of a fatal signal. Valid after <see cref="Exited"/>.</summary>
    public int ExitCode => _process.ExitCode;

    public async Task StopAsync(TimeSpan grace, TimeProvider time)
    {
        _ = LibC.kill(-_process.Id, LibC.SIGTERM);
        await Exited.WaitAsync(grace, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = LibC.kill(-_process.Id, LibC.SIGKILL);
        await Exited.WaitAsync(grace, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _process.Dispose();
}
