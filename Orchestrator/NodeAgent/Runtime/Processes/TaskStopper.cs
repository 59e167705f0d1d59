using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Stops process tasks, even if their shim (the supervising parent, as in containerd) was killed.</summary>
internal sealed class TaskStopper(ProcessInspector inspector, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>A killed task exits quickly. Exceeding this means that a process is stuck in the kernel.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(20);

    /// <summary>A shim on a full disk exits only when its directory is removed.</summary>
    private static readonly TimeSpan ShimExitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Sends the stop signal, then SIGKILL after the grace period. Completes when the task ends.</summary>
    internal async Task StopAsync(ProcessPlan plan, TimeSpan grace, CancellationToken ct)
    {
        if (!IsRunning(plan))
            return;
        Signal(plan, plan.StopSignal);
        if (await EndsWithinAsync(() => IsRunning(plan), grace, ct))
            return;
        Kill(plan);
        if (!await EndsWithinAsync(() => IsRunning(plan), KillTimeout, ct))
            throw RuntimeException.Unavailable(
                $"cannot stop task {plan.TaskId}: one of its processes cannot be killed");
    }

    /// <summary>Call this before deleting the task's files: the shim writes one more after the task ends.</summary>
    internal Task WaitForShimAsync(ProcessPlan plan, CancellationToken ct) =>
        inspector.FindRun(plan.TaskId.Value) is { } run
            ? EndsWithinAsync(() => run.IsShimAlive, ShimExitTimeout, ct)
            : Task.CompletedTask;

    /// <summary>Kills the process group. The shim kills any other processes; if it is dead, this method does.</summary>
    internal void Kill(ProcessPlan plan)
    {
        Signal(plan, LibC.SIGKILL);
        if (inspector.FindRun(plan.TaskId.Value) is { IsShimAlive: false })
            KillLeftovers(plan);
    }

    internal static void KillLeftovers(ProcessPlan plan)
    {
        var cgroup = new TaskCgroup(plan.Cgroups);
        cgroup.Kill();
        var mark = $"SWARMNET_TASK_ID={plan.TaskId}";
        foreach (var entry in ProcFiles.All())
            if (ProcFiles.TryRead($"/proc/{entry.Pid}/environ").Split('\0').Contains(mark))
                _ = LibC.kill(entry.Pid, LibC.SIGKILL);
        cgroup.Remove();
    }

    private void Signal(ProcessPlan plan, int signal)
    {
        // Check right before signalling, because the pid may have been reused by another process.
        if (inspector.FindRun(plan.TaskId.Value) is not { IsTaskAlive: true } run)
            return;
        if (LibC.kill(-run.Pid, signal) != 0 && Errno.Last != Errno.ESRCH)
            throw RuntimeException.Unavailable($"cannot signal task {plan.TaskId}: {Errno.Message}");
    }

    private bool IsRunning(ProcessPlan plan) => inspector.Observe(plan).State == ContainerState.Running;

    private async Task<bool> EndsWithinAsync(Func<bool> isRunning, TimeSpan timeout, CancellationToken ct)
    {
        var start = time.GetTimestamp();
        while (isRunning())
        {
            if (time.GetElapsedTime(start) >= timeout)
                return false;
            await Task.Delay(PollInterval, time, ct);
        }
        return true;
    }
}
