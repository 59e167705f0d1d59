using System.Diagnostics;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>A task and the last observation of its container.</summary>
public sealed record TaskAndContainer(TaskRecord Task, InspectResult Observed);

/// <summary>Applies the outcome of a step (a runtime call or a status report) to the agent's task record.</summary>
/// <remarks>Pure. An Unknown observation forces a new inspection. Dropped means deleted by the managers.</remarks>
public static class TaskProgress
{
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(8));

    /// <summary>The maximum retry delay. A later retry time means that the host's clock was set back.</summary>
    public static TimeSpan MaxBackoff => RetryBackoff.Cap;

    /// <summary>Builds the initial state of a new task, or of a task restored after an agent restart.</summary>
    /// <param name="listed">containers with the task's labels; null if no listing is available</param>
    /// <param name="isFresh">whether the listing is current; a stale one gives the container ID only</param>
    public static TaskAndContainer Initial(TaskRecord task, ImmutableArray<ContainerObservation>? listed, bool isFresh)
    {
        if (listed is not { } containers)
            return new TaskAndContainer(task, InspectResult.Unknown);
        return containers.FirstOrDefault(task.IsMain) is { } main
            ? new TaskAndContainer(
                task with { ContainerId = main.ContainerId },
                isFresh ? InspectResult.Of(main) : InspectResult.Unknown)
            : new TaskAndContainer(task, InspectResult.Absent);
    }

    public static TaskAndContainer ApplyReport(TaskAndContainer view, Step.Report report)
    {
        Invariant.Require(report.Status.State >= view.Task.Status.State, "an observed state never goes back");
        var task = view.Task.WithStatus(report.Status);
        if (report.RestartAt is not null)
            task = task with { RestartAt = report.RestartAt, ShortRuns = report.ShortRuns ?? task.ShortRuns };
        if (report.LongRequests is not null)
            task = task with { LongRequests = report.LongRequests };
        return report.DrainingSince is null
            ? view with { Task = task }
            : new(task with { DrainingSince = report.DrainingSince }, InspectResult.Unknown);
    }

    /// <summary>Applies a probe result. Results are ignored while the task is being stopped as unhealthy.</summary>
    internal static TaskAndContainer ApplyProbe(TaskAndContainer view, ProbeChange change)
    {
        if (view.Task.Unhealthy)
            return view;
        if (change.Kind == ServiceOptions.Primary) // the role probe, which succeeds only on the primary replica
            return view with { Task = view.Task with { IsPrimary = change.Reason.Length == 0 } };
        return view with
        {
            Task = change.Kind == ServiceOptions.Readiness
                ? view.Task with { IsReady = change.Reason.Length == 0, ReadinessError = change.Reason }
                : view.Task with { LivenessError = change.Reason },
        };
    }

    /// <summary>Records, before a call, the state that must survive a daemon crash during the call.</summary>
    public static TaskAndContainer Begin(TaskAndContainer view, Step.Call call) => call switch
    {
        Step.Stop { Unhealthy: true } or SuspendTask { Unhealthy: true } =>
            view with { Task = view.Task with { Unhealthy = true } },
        Step.Stop { FinalStatus: { } finalStatus } => view with { Task = PodProgress.End(view.Task, finalStatus) },
        _ => view,
    };

    /// <param name="found">the container that an inspection or <see cref="Step.Prepare"/> returned. It is null if a
    /// <see cref="Step.Probe"/> found no listener, or if a <see cref="Step.Drain"/> found no connections.</param>
    public static TaskAndContainer ApplySuccess(TaskAndContainer view, Step.Call call, ContainerObservation? found) =>
        call switch
        {
            ScanPorts scan => PortDetector.WithScanResult(view, scan, found?.Listening ?? []),
            Step.Probe probe when view.Observed is InspectResult.Present observed =>
                view with { Observed = observed with { ProbedAt = probe.At, IsActive = found is not null } },
            Step.Probe => view,
            Step.Drain drain => AfterDrainCheck(view, drain, found),
            _ => AfterContainerCall(WithNotice(WithoutBackoff(view.Task, call), call, found), call, found),
        };

    private static TaskAndContainer AfterDrainCheck(
        TaskAndContainer view, Step.Drain drain, ContainerObservation? found) => view with
    {
        Task = view.Task with { DrainingSince = view.Task.DrainingSince ?? drain.At },
        Observed = view.Observed is InspectResult.Present running
            ? running with { ProbedAt = drain.At, IsActive = found is not null, Requests = found?.Requests ?? [] }
            : view.Observed,
    };

    /// <summary>An inspection between the retries of a start or a stop does not reset the failure count.</summary>
    private static TaskRecord WithoutBackoff(TaskRecord task, Step.Call call)
    {
        var isStartingOrStopping =
            task.Status.State < TaskState.Running || task.Unhealthy || InPlaceStepper.IsDown(task);
        var isRetrying = isStartingOrStopping && call is Step.Inspect or Step.Locate;
        return task with { Failures = isRetrying ? task.Failures : 0, RetryAt = null };
    }

    /// <summary>Stores the call's message for the user. A start has one only if a volume lacks uploads.</summary>
    private static TaskRecord WithNotice(TaskRecord task, Step.Call call, ContainerObservation? found) => call switch
    {
        Step.Prepare => task.AfterPreparation(found?.Notice ?? ""),
        Step.Start or StartPodContainer when found is { Notice.Length: > 0 } =>
            task with { Notice = found.Notice, HasUnappliedUploads = true },
        _ => task,
    };

    /// <summary><see cref="StartPodContainer"/> starts a pod's pause container, init container or sidecar.</summary>
    private static TaskAndContainer AfterContainerCall(TaskRecord task, Step.Call call, ContainerObservation? found) =>
        call switch
        {
            Step.Prepare or Step.Inspect or Step.Locate => new TaskAndContainer(
                task with { ContainerId = found?.ContainerId ?? task.ContainerId }, InspectResult.Of(found)),
            Step.Start => new TaskAndContainer(task with { Started = true }, InspectResult.Unknown),
            Step.Stop => new TaskAndContainer(task with { Stopped = true }, InspectResult.Unknown),
            StartPodContainer start =>
                new TaskAndContainer(PodProgress.Started(task, start.Name), InspectResult.Unknown),
            RestartTask => new TaskAndContainer(InPlaceStepper.Restarted(task), InspectResult.Unknown),
            StopSidecar or SuspendTask => new TaskAndContainer(task, InspectResult.Unknown),
            Step.Remove => new TaskAndContainer(task, InspectResult.Absent),
            _ => throw new UnreachableException($"unknown call: {call}"),
        };

    /// <summary>The call was cancelled by a change of desired state, so its effect is unknown.</summary>
    public static TaskAndContainer Invalidate(TaskAndContainer view) => view with { Observed = InspectResult.Unknown };

    /// <summary>Applies a failed call. A permanent error (a rejection) fails the task; others are retried.</summary>
    public static TaskAndContainer ApplyFailure(
        TaskAndContainer view, Step.Call call, RuntimeException error, Moment moment) =>
        error.Failure switch
        {
            // A pod stops its other containers first. NotFound is permanent, even if a dead container is still listed.
            RuntimeFailure.Rejected or RuntimeFailure.NotFound
                when call is Step.Start or StartPodContainer or RestartTask && view.Task.IsPod => new TaskAndContainer(
                    PodProgress.End(view.Task, TerminalStatus.OnError(view.Task, error, moment.Now)),
                    InspectResult.Unknown),
            RuntimeFailure.NotFound when call is not Step.Prepare && !view.Task.IsPod => // the container is gone
                view with { Observed = InspectResult.Absent },
            RuntimeFailure.Rejected when call is Step.Prepare or Step.Start or RestartTask && !view.Task.IsDeleted =>
                view with { Task = view.Task.WithStatus(TerminalStatus.OnError(view.Task, error, moment.Now)) },
            _ => ScheduleRetry(view, call, error, moment),
        };

    private static TaskAndContainer ScheduleRetry(
        TaskAndContainer view, Step.Call call, RuntimeException error, Moment moment)
    {
        var failures = view.Task.Failures + 1;
        var retryAt = moment.Now + RetryBackoff.Delay(failures, moment.Random);
        var task = view.Task with { Failures = failures, RetryAt = retryAt };
        var blocksStart = call is Step.Prepare or Step.Start or StartPodContainer { IsRestart: false } or RestartTask;
        if (blocksStart && !task.IsDeleted && task.Status.Error != error.Message)
            task = task with { Status = task.Status.WithError(error.Message) };
        var mayHaveChangedContainer = call is Step.Start or Step.Stop or Step.Prepare or StartPodContainer
            or StopSidecar or SuspendTask or RestartTask;
        return new TaskAndContainer(task, mayHaveChangedContainer ? InspectResult.Unknown : view.Observed);
    }
}

/// <summary>The time and a random number in [0, 1).</summary>
public readonly record struct Moment(DateTimeOffset Now, double Random);
