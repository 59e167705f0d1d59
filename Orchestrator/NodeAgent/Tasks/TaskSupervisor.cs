using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Chooses the next step for a task whose container runs. An unhealthy task is stopped, unless its service
/// keeps it or its start is spared. For any other, each change of its <see cref="RunningStatus"/> is reported. Pure.
/// </summary>
/// <remarks>Two things poll the container's sockets meanwhile. The port check waits until a starting task listens on
/// known ports. Afterwards, port scans find out on which ports it listens, for the HTTP proxy.</remarks>
internal readonly struct TaskSupervisor(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
{
    public Step Next()
    {
        var running = observed.Container;
        var lacksDetails = running is { Pid: 0, StartedAt: null };
        if (lacksDetails && SparedStarts.MayApplyTo(task, running))
            return TaskStepper.Inspect(task);
        var mustReplace = running.Health == ContainerHealth.Unhealthy && SparedStarts.EndOf(task, running, now) is null
            && !ServiceOptions.KeepsUnhealthy.Read(task.Assignment.ServiceLabels);
        if (task.Unhealthy || task.LivenessError.Length > 0 || mustReplace)
            return LeaveLoadBalancing() ?? TaskStepper.Stop(task) with { Unhealthy = true }; // sets task.Unhealthy
        if (lacksDetails && NeedsDetails())
            return TaskStepper.Inspect(task);
        var portCheck = StartupPortCheck.For(task, observed, now);
        // Check before reporting that the task waits: at first, and whenever less is required than at the last check.
        if (portCheck is not null && (observed.CheckedAt is null || portCheck.IsPassedBy(observed.Sockets)))
            return portCheck;
        return ReportIfChanged(portCheck);
    }

    /// <param name="portCheck">the port check that has yet to pass, or null</param>
    private Step ReportIfChanged(Step.Probe? portCheck)
    {
        var builder = new RunningStatus(task, observed, portCheck, now);
        if (builder.IsWaiting && !task.IsStarting)
            return new Step.Wait(null); // a running task returns to Starting only through an in-place restart
        var status = builder.Build();
        var isUnchanged = status.State == task.Status.State && status.OutOfMemoryAt == task.Status.OutOfMemoryAt
            && status.Facts.Length == task.Status.Facts.Length
            && task.AddsNothingTo(status); // the other details, such as the message, are equal too
        return isUnchanged ? NextPoll(portCheck) : new Step.Report(status);
    }

    private Step NextPoll(Step.Probe? portCheck)
    {
        if (SparedStarts.EndOf(task, observed.Container, now) is { } end)
            return new Step.Wait(end) { IsWatching = true };
        if (portCheck is null) // wake for the next port scan, or at the end of minReadySeconds
            return TaskMinReady.LimitWait(task, PortScanner.NextScan(task, observed, now) ?? new Step.Wait(null), now);
        var due = observed.CheckedAt!.Value + StartupPortCheck.Interval(task, observed.Container, now);
        return due > now ? new Step.Wait(due) { IsWatching = true } : portCheck;
    }

    /// <summary>Port checks and probes need the PID and the start time, which a container listing lacks.</summary>
    private bool NeedsDetails() => task.IsStarting || PortScanner.IsScanning(task)
        || task.Assignment.ServiceLabels.Keys.Any(ProbeOptions.IsProbeLabel);

    /// <summary>Reports an error and waits for the load balancers to stop sending new connections.</summary>
    /// <returns>null when the container may be stopped</returns>
    private Step? LeaveLoadBalancing()
    {
        var reason = TerminalStatus.UnhealthyReason(task);
        if (task.Unhealthy || !LocalPorts.MayServe(task)) // the stop has already begun, or the task gets no traffic
            return null;
        if (task.Status.Error != reason)
            return new Step.Report(task.Status.WithError(reason) with { IsPrimary = false, Timestamp = now });
        var end = task.Status.Timestamp + TaskStepper.PropagationDelay;
        return now >= task.Status.Timestamp && now < end ? new Step.Wait(end) : null;
    }
}
