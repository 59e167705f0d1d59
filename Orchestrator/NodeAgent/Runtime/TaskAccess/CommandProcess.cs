using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.TaskAccess;

/// <summary>The process of a command in a task, which leads its own session and process group.</summary>
/// <remarks>Stopping it avoids orphans where possible. The container's PID 1 inherits them, and PostgreSQL as PID 1
/// treats a killed child as a crashed backend, and drops all connections.</remarks>
internal sealed class CommandProcess(ProcEntry leader)
{
    /// <summary>Each round kills the processes that were forked during the previous one.</summary>
    private const int MaxKillRounds = 10;

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReapTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public bool IsRunning => IsAlive(leader);

    /// <summary>Signals the whole process group, as a terminal does.</summary>
    public void Signal(int signal)
    {
        if (IsRunning && LibC.kill(-leader.Pid, signal) < 0)
            _ = LibC.kill(leader.Pid, signal);
    }

    /// <summary>
    /// Kills the leaves of the process tree first, so that each parent reaps its children and PID 1 inherits none.
    /// A script may then run its next command, which is acceptable only for a probe or a dump.
    /// </summary>
    public async Task KillChildrenFirstAsync(TimeProvider time)
    {
        for (var start = time.GetTimestamp(); IsRunning && time.GetElapsedTime(start) < ReapTimeout;)
        {
            var tree = ProcFiles.Descendants(leader.Pid).Append(leader).ToList();
            foreach (var pid in tree.Select(process => process.Pid).Except(tree.Select(process => process.Parent)))
                KillIfChildless(pid);
            await Task.Delay(PollInterval, time);
        }
        if (IsRunning)
            await StopAsync(time);

        // A shell may have forked since the scan.
        static void KillIfChildless(int pid)
        {
            if (ProcFiles.TryRead($"/proc/{pid}/task/{pid}/children").Length == 0)
                _ = LibC.kill(pid, LibC.SIGKILL);
        }
    }

    /// <summary>Asks the session and its descendants to exit, and kills them after a grace period.</summary>
    public async Task StopAsync(TimeProvider time)
    {
        var members = ScanMembers([]);
        HangUp(members);
        for (var start = time.GetTimestamp(); members.Exists(IsAlive) && time.GetElapsedTime(start) < Grace;)
            await Task.Delay(PollInterval, time);
        for (var round = 0; round < MaxKillRounds; round++)
        {
            members = ScanMembers(members);
            if (members.Count == 0)
                return;
            foreach (var member in members)
                _ = LibC.kill(member.Pid, LibC.SIGKILL);
        }
    }

    /// <summary>First sends SIGINT to the shells that then reap their children, and then SIGHUP to the rest.</summary>
    private void HangUp(List<ProcEntry> members)
    {
        var shells = members.FindAll(ReapsAfterInterrupt);
        foreach (var member in shells.Concat(members.Except(shells)))
        {
            _ = LibC.kill(member.Pid, shells.Contains(member) ? LibC.SIGINT : LibC.SIGHUP);
            _ = LibC.kill(member.Pid, LibC.SIGCONT);
        }
        // An interrupted shell also waits for a child that it forked after the scan.
        foreach (var child in ScanMembers(members).ExceptBy(members.Select(entry => entry.Pid), entry => entry.Pid))
            if (shells.Exists(shell => shell.Pid == child.Parent))
                _ = LibC.kill(child.Pid, LibC.SIGHUP);
    }

    /// <summary>
    /// Whether the process is a shell that should get SIGINT: <c>sh -c</c> of dash and BusyBox then reaps its children
    /// and exits. Bash, or a script with a trap, would continue with its next command. After SIGHUP, a shell leaves its
    /// children to PID 1.
    /// </summary>
    private static bool ReapsAfterInterrupt(ProcEntry process)
    {
        if (!process.Catches(LibC.SIGINT) || process.Catches(LibC.SIGHUP))
            return false;
        if (Path.GetFileName(ProcFiles.LinkTarget($"/proc/{process.Pid}/exe")) is not ("dash" or "busybox"))
            return false;
        var argv = ProcFiles.TryRead($"/proc/{process.Pid}/cmdline").Split('\0');
        return argv is [var name, ['-', .., 'c'], var script, ..]
            && name.EndsWith("sh", StringComparison.Ordinal) && !script.Contains("trap ", StringComparison.Ordinal);
    }

    private static bool IsAlive(ProcEntry process) => ProcFiles.IsAlive(process.Pid, process.StartTicks);

    /// <param name="known">earlier members of the session or its descendants, whose parents may have exited</param>
    private List<ProcEntry> ScanMembers(List<ProcEntry> known)
    {
        var all = ProcFiles.All().Where(process => process.State is not ('Z' or 'X')).ToList();
        // The kernel reuses the leader's id only after the whole session has ended.
        var isReused = all.Exists(process => process.Pid == leader.Pid && process.StartTicks != leader.StartTicks);
        var identities = known.Append(leader).Select(process => (process.Pid, process.StartTicks)).ToHashSet();
        var members = all.FindAll(process =>
            identities.Contains((process.Pid, process.StartTicks)) || (!isReused && process.Session == leader.Pid));
        var pids = members.Select(process => process.Pid).ToHashSet();
        var children = all.ToLookup(process => process.Parent);
        for (var i = 0; i < members.Count; i++)
            members.AddRange(children[members[i].Pid].Where(child => pids.Add(child.Pid)));
        return members;
    }
}
