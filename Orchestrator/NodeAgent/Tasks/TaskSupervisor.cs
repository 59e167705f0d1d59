using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Chooses the next step for a task whose container runs. An unhealthy task is stopped. Any other is reported
/// as Starting until it is healthy, ready and listening, and then as Running. Pure.</summary>
internal readonly struct TaskSupervisor(TaskRecord task, InspectResult.Present observed, DateTimeOffset now)
{
    public Step Next()
    {
        var running = observed.Container;
        if (task.Unhealthy || task.LivenessError.Length > 0 || running.Health == ContainerHealth.Unhealthy)
            return LeaveLoadBalancing() ?? TaskStepper.Stop(task) with { Unhealthy = true }; // sets task.Unhealthy
        if (running is { Pid: 0, StartedAt: null } && NeedsDetails())
            return TaskStepper.Inspect(task);
        var portCheck = StartupPortCheck.For(task, observed, now);
        var isFirstCheck = observed.ProbedAt is null; // check once before reporting that the task waits
        return portCheck is not null && isFirstCheck ? portCheck : ReportOrWait(portCheck);
    }

    /// <param name="portCheck">the port check that has yet to pass, or null</param>
    private Step ReportOrWait(Step.Probe? portCheck)
    {
        var awaitsReadiness = !task.IsReady && StartupPortCheck.HasReadinessProbe(task) && task.IsStarting;
        var awaitsHealth = observed.Container.Health == ContainerHealth.Starting;
        var state = awaitsHealth || portCheck is not null || awaitsReadiness ? TaskState.Starting : TaskState.Running;
        var reported = task.Status;
        if (state < reported.CurrentState) // a running task returns to Starting only through an in-place restart
            return new Step.Wait(null);
        var status = StatusOf(state, MessageOf(state, awaitsReadiness, portCheck), portCheck);
        var isAlreadyReported = status.State == reported.State && status.OutOfMemoryAt == reported.OutOfMemoryAt
            && task.AddsNothingTo(status); // the other details, such as the message, are equal too
        if (!isAlreadyReported)
            return new Step.Report(status);
        if (portCheck is null) // wake for the next scan for the HTTP port, or at the end of minReadySeconds
            return TaskMinReady.LimitWait(task, PortDetector.NextScan(task, observed, now) ?? new Step.Wait(null), now);
        var next = observed.ProbedAt!.Value + StartupPortCheck.Interval(task, observed.Container, now);
        return next > now ? new Step.Wait(next) { IsWatching = true } : portCheck;
    }

    /// <summary>Port checks and probes need the PID and the start time, which a container listing lacks.</summary>
    private bool NeedsDetails() => task.IsStarting || PortDetector.IsScanning(task)
        || task.Assignment.ServiceLabels.Keys.Any(ProbeOptions.IsProbeLabel);

    private static string MessageOf(TaskState state, bool awaitsReadiness, Step.Probe? portCheck)
    {
        if (state == TaskState.Running)
            return "started";
        if (awaitsReadiness)
            return "waiting for the readiness probe";
        if (portCheck is null)
            return "waiting for the health check";
        return "waiting for the task to listen on port "
            + string.Join(portCheck.AnyPortSuffices ? " or " : ", ", portCheck.Ports);
    }

    private TaskStatus StatusOf(TaskState state, string message, Step.Probe? portCheck)
    {
        var (running, known) = (observed.Container, task.Status);
        var status = new TaskStatus
        {
            State = state,
            Timestamp = state == known.CurrentState ? known.Timestamp : task.NextTimestamp(now),
            Message = message,
            Container = new ContainerStatus
            {
                // A listing has less detail than an inspection, so keep the known values for missing fields.
                ContainerId = running.ContainerId, Pid = running.Pid > 0 ? running.Pid : known.Container?.Pid ?? 0,
            },
            Suspension = known.Suspension,
            Restarts = known.Restarts,
            IsPrimary = task.IsPrimary,
            OutOfMemoryAt = known.OutOfMemoryAt ?? (running.OutOfMemory ? now : null), // a child process was killed
            ImageVolumes = UnmountedVolumes.Of(task, observed), // the image's VOLUME paths that have no mount
            Ports = running.Ports.IsEmpty ? known.Ports : running.Ports,
        };
        // Load balancers send no new connections to a running task that has an error.
        if (ReadinessError(portCheck) is { Length: > 0 } unready)
            status = status.WithError(unready, TaskError.Of(TaskErrorKind.NotReady));
        // During an in-place restart, State must stay Running, so an error keeps the task out of the load balancer.
        if (state < known.State)
            status = status with
            {
                State = known.State,
                Error = status.Error.Length > 0 ? status.Error : $"not ready: {status.Message}",
            };
        status = PodView.AddPodStatus(task, observed, PortDetector.Apply(task, observed, status, now));
        return TaskMinReady.Apply(task, status, StartupPortCheck.HasUserCheck(task, running), now);
    }

    private string ReadinessError(Step.Probe? portCheck)
    {
        if (task.ReadinessError.Length > 0)
            return $"not ready: {task.ReadinessError}";
        return portCheck is not null && StartupPortCheck.IsOverdue(task, portCheck)
            ? $"not ready: the task does not listen on port {string.Join(", ", portCheck.Ports)}, or only on localhost"
            : "";
    }

    /// <summary>Reports an error and waits for the load balancers to stop sending new connections.</summary>
    /// <returns>null when the container may be stopped</returns>
    private Step? LeaveLoadBalancing()
    {
        var (current, reason) = (task.Status, TerminalStatus.UnhealthyReason(task));
        if (task.Unhealthy || !LocalPorts.MayServe(task)) // the stop has already begun, or the task gets no traffic
            return null;
        if (current.Error != reason)
            return new Step.Report(current.WithError(reason) with { IsPrimary = false, Timestamp = now });
        var end = current.Timestamp + TaskStepper.PropagationDelay;
        return now >= current.Timestamp && now < end ? new Step.Wait(end) : null;
    }
}
