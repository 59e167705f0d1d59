using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Builds the status of a task whose main container runs. The task is Starting until it is healthy, ready and
/// listening, and then Running. Pure.</summary>
/// <remarks>A reported <c>State</c> never goes back, so it stays Running while the task restarts its containers in
/// place. Only <c>CurrentState</c> then returns to Starting.</remarks>
/// <param name="portCheck">the port check that has yet to pass, or null</param>
internal readonly struct RunningStatus(
    TaskRecord task, InspectResult.Present observed, Step.Probe? portCheck, DateTimeOffset now)
{
    /// <summary>The container has yet to pass a check.</summary>
    public bool IsWaiting => portCheck is not null || observed.Container.Health == ContainerHealth.Starting
        || (IsUnhealthy && task.IsStarting) || StartupPortCheck.AwaitsReadinessProbe(task);

    private bool IsUnhealthy => observed.Container.Health == ContainerHealth.Unhealthy;

    private bool IsSpared => SparedStarts.EndOf(task, observed.Container, now) is not null
        && !ServiceOptions.KeepsUnhealthy.Read(task.Assignment.ServiceLabels);

    public TaskStatus Build()
    {
        var status = ContainerStatusOf(IsWaiting ? TaskState.Starting : TaskState.Running);
        // Load balancers send no new connections to a running task that has an error.
        if (NotReadyReason() is { } reason)
            status = status.WithError(
                $"not ready: {reason}", new() { Kind = TaskErrorKind.NotReady, IsInStartGrace = IsSpared });
        var isRestarting = status.State == TaskState.Starting && task.Status.State == TaskState.Running;
        if (isRestarting)
            status = status with
            {
                State = TaskState.Running,
                Error = status.Error.Length > 0 ? status.Error : $"not ready: {status.Message}",
            };

        // Each of these may keep the task Starting: an unknown HTTP port, an unready sidecar, and minReadySeconds.
        status = PortDetector.Apply(task, observed, status, now);
        status = PodView.AddPodStatus(task, observed, status);
        return TaskMinReady.Apply(task, status, StartupPortCheck.HasUserCheck(task, observed.Container), now);
    }

    private TaskStatus ContainerStatusOf(TaskState state)
    {
        var (running, previous) = (observed.Container, task.Status);
        return new TaskStatus
        {
            State = state,
            Timestamp = state == previous.CurrentState ? previous.Timestamp : task.NextTimestamp(now),
            Message = state == TaskState.Running ? "started" : WaitingMessage(),
            Container = new ContainerStatus
            {
                // A listing has less detail than an inspection, so keep the previous values for missing fields.
                ContainerId = running.ContainerId, Pid = running.Pid > 0 ? running.Pid : previous.Container?.Pid ?? 0,
                HasStableHostname = previous.Container is { HasStableHostname: true }
                    || (running.Hostname.Length > 0 && running.Hostname == task.Assignment.StableHostname),
            },
            Suspension = previous.Suspension,
            Restarts = previous.Restarts,
            IsPrimary = task.IsPrimary,
            RefusedRequest = previous.RefusedRequest,
            Facts = ReportedFacts.Of(task, observed),
            OutOfMemoryAt = KillTimes.Latest(previous.OutOfMemoryAt, [running, .. observed.PodContainers ?? []], now),
            Volumes = ReportedImageVolumes.Of(task, observed, found: []),
            Ports = running.Ports.IsEmpty ? previous.Ports : running.Ports,
        };
    }

    private string WaitingMessage()
    {
        if (StartupPortCheck.AwaitsReadinessProbe(task))
            return "waiting for the readiness probe";
        if (portCheck is null)
            return "waiting for the health check";
        if (portCheck.Ports.IsEmpty)
            return "waiting for the task to listen for its domain";
        return "waiting for the task to listen on port "
            + string.Join(portCheck.AnyPortSuffices ? " or " : ", ", portCheck.Ports);
    }

    private string? NotReadyReason()
    {
        if (IsUnhealthy)
            return IsSpared ? SparedStarts.Reason : "the health check fails";
        if (task.ReadinessError.Length > 0)
            return task.ReadinessError;
        if (portCheck is null || !StartupPortCheck.IsOverdue(task, portCheck))
            return null;
        if (portCheck.Domain is { } listener && !listener.IsAmong(observed.Sockets))
            return listener.DescribeMismatch(observed.Sockets);
        var isRequired = portCheck.Ports.Select(port => (int)port).Intersect(task.Assignment.PredecessorPorts).Any();
        return $"the task does not listen on port {string.Join(", ", portCheck.Ports)}, or only on localhost"
            + (isRequired ? ". If this version should not, unpublish the port or add a health check" : "");
    }
}
