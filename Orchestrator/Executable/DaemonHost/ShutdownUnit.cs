using System.ComponentModel;
using System.Text;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>
/// Makes systemd stop the daemon before the engine when the host shuts down. The daemon's own unit cannot be ordered
/// after the engine's, because a starting engine waits for the daemon. So a transient unit is ordered after both.
/// </summary>
internal static partial class ShutdownUnit
{
    /// <summary>The time for all tasks to stop. systemd forces a reboot after 30 minutes.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Does nothing unless the daemon is a system service.</summary>
    public static async Task StartAsync(HostContext context, ILogger logger, CancellationToken ct)
    {
        if (!Directory.Exists("/run/systemd/system") || UnitOf(File.ReadLines("/proc/self/cgroup")) is not { } unit)
            return;
        var name = $"{unit[..^".service".Length]}-shutdown";
        var script = Path.Combine(Path.GetDirectoryName(context.Options.SocketPath)!, "shutdown.sh");
        try
        {
            DurableFile.Replace(script, Encoding.UTF8.GetBytes(ScriptFor(unit)));
            if (await RunAsync("systemctl", ["show", "--value", "-p", "LoadState", name]) is { Output: "loaded\n" })
                return;
            var started = await RunAsync("systemd-run",
            [
                "--quiet", "--no-block", "--collect", "--remain-after-exit", $"--unit={name}",
                "--description=swarmnet: stop the tasks before the host shuts down", "--property=Type=oneshot",
                $"--property=After={unit} docker.service containerd.service swarmnet-tasks.scope",
                $"--property=ExecStop=/bin/sh {script}", $"--property=TimeoutStopSec={Limit.TotalSeconds + 60}",
                "/bin/true",
            ]);
            if (started is not { ExitCode: 0 })
                LogNotStarted(logger, started?.Errors.Trim() ?? "systemd-run did not respond");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            LogNotStarted(logger, e.Message);
        }

        async Task<ProgramOutcome?> RunAsync(string program, string[] arguments)
        {
            using var process = ChildProcess.Start(ChildProcess.Piped(program, arguments));
            return await process.CaptureAsync("", CommandTimeout, context.Time, ct);
        }
    }

    /// <param name="groups">the lines of <c>/proc/self/cgroup</c></param>
    internal static string? UnitOf(IEnumerable<string> groups) => groups
        .Select(line => line.Split('/')).Where(path => path.Contains("system.slice"))
        .SelectMany(path => path).FirstOrDefault(part => part.EndsWith(".service", StringComparison.Ordinal));

    private static string ScriptFor(string unit) => $$"""
        # Stops the swarmnet daemon while the engine still runs, but only if the host is shutting down.
        [ "$(systemctl is-system-running)" = stopping ] || exit 0
        pid=$(systemctl show --value -p MainPID '{{unit}}')
        [ "${pid:-0}" -gt 0 ] && kill "$pid" || exit 0
        while kill -0 "$pid" 2>/dev/null; do sleep 0.2; done

        """;

    [LoggerMessage(LogLevel.Warning, "at a shutdown, the engine may stop tasks that still get requests: {Reason}")]
    private static partial void LogNotStarted(ILogger logger, string reason);
}
