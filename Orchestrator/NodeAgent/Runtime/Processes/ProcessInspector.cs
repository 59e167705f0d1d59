namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reads task state from the task directories. Each holds the resolved spec (<see cref="ProcessPlan"/>) and
/// the run and exit records that the shim, the task's supervisor process, writes. There is no other state, so a daemon
/// restart loses nothing.</summary>
internal sealed class ProcessInspector(ProcessRuntimeOptions options)
{
    private readonly long _daemonStart = ProcFiles.Read(Environment.ProcessId)?.StartTicks ?? 0;

    internal TaskDirectory DirectoryOf(string containerId)
    {
        // IDs become paths, so only ID characters are allowed.
        if (containerId.Length is 0 or > 128 || !containerId.All(char.IsAsciiLetterOrDigit))
            throw new RuntimeException(RuntimeFailure.NotFound, "there is no such task");
        return new TaskDirectory(options.Root, containerId);
    }

    /// <returns>null when there is no such task, or it is another cluster's</returns>
    internal ProcessPlan? FindPlan(string containerId) =>
        ProcessPlan.Load(DirectoryOf(containerId).SpecFile) is { } plan && plan.ClusterId == options.ClusterId
            ? plan
            : null;

    internal ProcessPlan RequirePlan(string containerId) => FindPlan(containerId)
        ?? throw new RuntimeException(RuntimeFailure.NotFound, $"there is no task {containerId} on this node");

    internal IEnumerable<ProcessPlan> All(string prefix = "")
    {
        if (!Directory.Exists(options.Root))
            yield break;
        foreach (var path in Directory.EnumerateDirectories(options.Root, $"{prefix}*"))
        {
            var name = Path.GetFileName(path);
            if (name.All(char.IsAsciiLetterOrDigit) && FindPlan(name) is { } plan)
                yield return plan;
        }
    }

    internal RunRecord? FindRun(string containerId) => RunRecord.Load(DirectoryOf(containerId).RunFile);

    internal ContainerObservation Observe(ProcessPlan plan)
    {
        var directory = DirectoryOf(plan.TaskId.Value);
        var observed = new ContainerObservation(plan.TaskId.Value, plan.Owner, ContainerState.Created)
        {
            NameInPod = plan.NameInPod, Ports = plan.Ports,
        };
        var run = RunRecord.Load(directory.RunFile);
        if (ExitRecord.Load(directory.ExitFile) is { } exit)
            return Exited(observed, run, exit);
        if (run is null)
            return observed;
        observed = observed with { StartedAt = run.StartedAt, State = ContainerState.Running, Pid = run.Pid };
        if (run.IsShimAlive)
            return observed with { OutOfMemory = new TaskCgroup(plan.Cgroups).OutOfMemory() };
        // The shim may have written the exit record and exited between the two checks.
        if (ExitRecord.Load(directory.ExitFile) is { } late)
            return Exited(observed, run, late);
        if (run.IsTaskAlive)
            return observed with { Error =
                "the supervisor of the task was killed: its log has ended and its exit code will be lost" };
        var isRebooted = run.BootId != ProcFiles.BootId();
        var reason = isRebooted ? "the host was rebooted" : "its supervisor was killed";
        return observed with
        {
            State = ContainerState.Exited, Pid = 0, Error = $"the exit code was lost: {reason}",
            // It is a host event if the daemon that started the shim is gone too. Otherwise it counts as a task
            // failure, because a task could kill its shim at every start.
            Interruption = isRebooted || run.ShimStart < _daemonStart ? TaskErrorKind.HostEvent : null,
        };
    }

    private static ContainerObservation Exited(
        ContainerObservation observed, RunRecord? run, ExitRecord exit) => observed with
    {
        State = ContainerState.Exited,
        Pid = 0,
        ExitCode = exit.Code,
        Error = exit.Error,
        OutOfMemory = exit.OutOfMemory,
        StartedAt = run?.StartedAt,
        FinishedAt = exit.FinishedAt,
    };
}
