using System.ComponentModel;
using System.Diagnostics;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Where systemd rules the control groups, tasks get theirs in a delegated one of a scope of their own. Not in that of
/// the daemon's unit: a unit cannot be started again while groups with limits are left in its own, and tasks outlive
/// the daemon.
/// </summary>
internal static class TasksScope
{
    private const string Name = "swarmnet-tasks";

    /// <summary>Keeps the scope alive while there are no tasks; beside their groups, since only leaves hold processes.
    /// </summary>
    private const string Keeper = "keeper";

    /// <summary>0 means the writing process. Newer versions of systemd-run would turn $$ into $.</summary>
    internal const string Script = "exec </dev/null >/dev/null 2>&1; "
        + "mkdir -p \"$0\" && echo 0 >\"$0/cgroup.procs\" && exec sleep infinity";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <param name="mount">of the unified hierarchy</param>
    /// <returns>its group; null where the daemon is no service of systemd, or gets no scope</returns>
    internal static string? TryOpen(string mount)
    {
        var own = ProcFiles.TryRead("/proc/self/cgroup").Split('\n')
            .FirstOrDefault(line => line.StartsWith("0::", StringComparison.Ordinal), "");
        if (!own.EndsWith(".service", StringComparison.Ordinal)
            || ProgramPath.Find("systemd-run", ProgramPath.Default, "/") is not { } program)
            return null;
        var group = $"{mount}/system.slice/{Name}.scope";
        if (!IsThere(group) && !TryStart(program, group))
            return null;
        var begin = Environment.TickCount64;
        while (!IsThere(group))
        {
            if (Environment.TickCount64 - begin > Patience.TotalMilliseconds)
                return null;
            ShimProcess.Pause(milliseconds: 10);
        }

        return group;
    }

    private static bool IsThere(string group) => ProcFiles.TryRead($"{group}/{Keeper}/cgroup.procs").Length > 0;

    /// <summary>The program becomes the keeper, and goes on when the daemon ends.</summary>
    private static bool TryStart(string program, string group)
    {
        try
        {
            using var process = ChildProcess.Start(new ProcessStartInfo(program,
            [
                "--scope", "--quiet", "--collect", $"--unit={Name}", "--slice=system.slice", "--property=Delegate=yes",
                "--property=TasksMax=infinity", // else all tasks together share what systemd gives one service
                "--description=Tasks of swarmnet", "/bin/sh", "-c", Script, $"{group}/{Keeper}",
            ]));
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
