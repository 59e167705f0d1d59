using System.ComponentModel;
using System.Diagnostics;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Under systemd, task cgroups go in a delegated scope outside the daemon's unit: tasks outlive the daemon,
/// and a unit cannot restart while its cgroup has children with limits.</summary>
internal static class TasksScope
{
    private const string Name = "swarmnet-tasks";

    /// <summary>A cgroup whose process keeps the scope alive without tasks. Only leaves can hold processes.</summary>
    private const string Placeholder = "keeper";

    /// <summary>0 means the writing process. Newer versions of systemd-run would turn $$ into $.</summary>
    internal const string Script = "exec </dev/null >/dev/null 2>&1; "
        + "mkdir -p \"$0\" && echo 0 >\"$0/cgroup.procs\" && exec sleep infinity";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(5);

    /// <param name="mount">the cgroup v2 mount point</param>
    /// <returns>the scope's cgroup; null if the daemon is not a systemd service or cannot create the scope</returns>
    internal static string? TryOpen(string mount)
    {
        var own = ProcFiles.TryRead("/proc/self/cgroup").Split('\n')
            .FirstOrDefault(line => line.StartsWith("0::", StringComparison.Ordinal), "");
        if (!own.EndsWith(".service", StringComparison.Ordinal)
            || ProgramPath.Find("systemd-run") is not { } program)
            return null;
        var group = $"{mount}/system.slice/{Name}.scope";
        if (!HasPlaceholder(group) && !TryStart(program, group))
            return null;
        var start = Environment.TickCount64;
        while (!HasPlaceholder(group))
        {
            if (Environment.TickCount64 - start > StartTimeout.TotalMilliseconds)
                return null;
            ShimProcess.Sleep(milliseconds: 10);
        }

        return group;
    }

    private static bool HasPlaceholder(string group) =>
        ProcFiles.TryRead($"{group}/{Placeholder}/cgroup.procs").Length > 0;

    /// <summary>Starts the scope with the placeholder's process, which outlives the daemon.</summary>
    private static bool TryStart(string program, string group)
    {
        try
        {
            using var process = ChildProcess.Start(new ProcessStartInfo(program,
            [
                "--scope", "--quiet", "--collect", $"--unit={Name}", "--slice=system.slice", "--property=Delegate=yes",
                "--property=TasksMax=infinity", // else all tasks together share what systemd gives one service
                "--description=Tasks of swarmnet", "/bin/sh", "-c", Script, $"{group}/{Placeholder}",
            ]));
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
