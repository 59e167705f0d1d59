using System.Diagnostics;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Tasks;

public sealed record TaskAndContainer(TaskRecord Task, InspectResult Observed);

/// <summary>Applies the outcome of a step (a runtime call or a status report) to the agent's task record.</summary>
/// <remarks>Pure. Setting the observed container to Unknown makes the agent inspect it again.</remarks>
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
            return new(task, InspectResult.Unknown);
        if (containers.FirstOrDefault(task.IsMain) is not { } main)
            return new(task, InspectResult.Absent);
        var observed = isFresh ? InspectResult.Of(main) : InspectResult.Unknown;
        return new(task with { ContainerId = main.ContainerId }, observed);
    }

    public static TaskAndContainer ApplyReport(TaskAndContainer prior, Step.Report report)
    {
        Invariant.Require(report.Status.State >= prior.Task.Status.State, "an observed state never goes back");
        var volumes = ReportedImageVolumes.Of(prior.Task, prior.Observed, report.Status.Volumes);
        var task = prior.Task.WithStatus(
            report.Status with { Volumes = volumes, Facts = ReportedFacts.Of(prior.Task, prior.Observed) });
        if (report.RestartAt is not null) // ShortRuns counts the quick exits that lengthen the restart backoff
            task = task with { RestartAt = report.RestartAt, ShortRuns = report.ShortRuns ?? task.ShortRuns };
        if (report.LongRequests is not null) // the task's stop waits for long-running requests
            task = task with { LongRequests = report.LongRequests };
        return report.DrainingSince is null
            ? prior with { Task = task }
            : new(task with { DrainingSince = report.DrainingSince }, InspectResult.Unknown);
    }

    /// <summary>Applies a readiness, liveness or role probe, unless the task is being stopped as unhealthy.</summary>
    internal static TaskAndContainer ApplyProbe(TaskAndContainer prior, ProbeChange change)
    {
        if (prior.Task.Unhealthy)
            return prior;
        if (change.Kind == ServiceOptions.Primary) // the role probe, which succeeds only on the primary replica
            return prior with { Task = prior.Task with { IsPrimary = change.IsSuccess } };
        if (change.Kind == ServiceOptions.Readiness)
            return prior with { Task = prior.Task with { IsReady = change.IsSuccess, ReadinessError = change.Reason } };
        return prior with { Task = prior.Task with { LivenessError = change.Reason } };
    }

    /// <summary>Records, before a call, the state that must survive a daemon crash during the call.</summary>
    public static TaskAndContainer Begin(TaskAndContainer prior, Step.Call call) => call switch
    {
        Step.Stop { Unhealthy: true } or SuspendTask { Unhealthy: true } =>
            prior with { Task = prior.Task with { Unhealthy = true } },
        Step.Stop { FinalStatus: { } finalStatus } => prior with { Task = PodProgress.End(prior.Task, finalStatus) },
        _ => prior,
    };

    /// <param name="result">see <see cref="RuntimeCalls.ExecuteAsync"/></param>
    public static TaskAndContainer ApplySuccess(TaskAndContainer prior, Step.Call call, ContainerObservation? result) =>
        call switch
        {
            ScanPorts scan => PortScanner.WithScanResult(prior, scan, result?.Listening ?? []),
            Step.Probe portCheck => AfterPortCheck(prior, portCheck, result?.Sockets),
            Step.Drain drain => AfterDrainCheck(prior, drain, inUse: result), // null if no connection remains
            _ => AfterContainerCall(WithMessage(WithoutBackoff(prior.Task, call), call, result), call, result),
        };

    /// <param name="sockets">null if they cannot be listed, which passes the check</param>
    private static TaskAndContainer AfterPortCheck(
        TaskAndContainer prior, Step.Probe check, ImmutableArray<ListeningSocket>? sockets)
    {
        var isPassed = sockets is not { } listed || check.IsPassedBy(listed);
        return prior.Observed is InspectResult.Present present
            ? prior with
            {
                Observed = present with { CheckedAt = check.At, CheckResult = isPassed, Sockets = sockets ?? [] },
            }
            : prior;
    }

    private static TaskAndContainer AfterDrainCheck(
        TaskAndContainer prior, Step.Drain drain, ContainerObservation? inUse) => prior with
    {
        Task = prior.Task with { DrainingSince = prior.Task.DrainingSince ?? drain.At },
        Observed = prior.Observed is InspectResult.Present present
            ? present with { CheckedAt = drain.At, CheckResult = inUse is not null, Requests = inUse?.Requests ?? [] }
            : prior.Observed,
    };

    /// <summary>An inspection between the retries of a start or a stop does not reset the failure count.</summary>
    private static TaskRecord WithoutBackoff(TaskRecord task, Step.Call call)
    {
        var isStartingOrStopping = task.Status.State < TaskState.Running || task.Unhealthy
            || InPlaceStepper.IsDown(task); // suspended, or restarting in place
        var isInspection = call is Step.Inspect or Step.Locate; // Locate inspects without an ID
        return task with { Failures = isInspection && isStartingOrStopping ? task.Failures : 0, RetryAt = null };
    }

    /// <summary>Stores the call's message for the user. A start returns one only if files that the client uploaded
    /// could not be copied into a volume.</summary>
    private static TaskRecord WithMessage(TaskRecord task, Step.Call call, ContainerObservation? result) => call switch
    {
        Step.Prepare => task.AfterPreparation(result?.Notice ?? ""),
        Step.Start or StartPodContainer when result is { Notice.Length: > 0 } && !task.HasUnappliedUploads =>
            task with { Notice = result.Notice, HasUnappliedUploads = result.HasUnappliedUploads },
        _ => task,
    };

    /// <summary><see cref="StartPodContainer"/> starts a pod's pause container, init container or sidecar.</summary>
    private static TaskAndContainer AfterContainerCall(TaskRecord task, Step.Call call, ContainerObservation? result) =>
        call switch
        {
            Step.Prepare or Step.Inspect or Step.Locate =>
                new(task with { ContainerId = result?.ContainerId ?? task.ContainerId }, InspectResult.Of(result)),
            Step.Start => new(task with { Started = true }, InspectResult.Unknown),
            Step.Stop => new(task with { Stopped = true }, InspectResult.Unknown),
            StartPodContainer start => new(PodProgress.Started(task, start.Name), InspectResult.Unknown),
            RestartTask => new(InPlaceStepper.Restarted(task), InspectResult.Unknown),
            StopSidecar or SuspendTask => new(task, InspectResult.Unknown),
            Step.Remove => new(task, InspectResult.Absent),
            ScanPorts or Step.Probe or Step.Drain or InspectPod => throw new UnreachableException(),
        };

    /// <summary>The call was cancelled by a change of desired state, so its effect is unknown.</summary>
    public static TaskAndContainer Invalidate(TaskAndContainer prior) =>
        prior with { Observed = InspectResult.Unknown };

    /// <summary>Applies a failed call. A permanent error (a rejection) fails the task; others are retried.</summary>
    public static TaskAndContainer ApplyFailure(
        TaskAndContainer prior, Step.Call call, RuntimeException error, Moment moment)
    {
        var task = prior.Task;
        var isRejected = error.Failure == RuntimeFailure.Rejected;
        var isNotFound = error.Failure == RuntimeFailure.NotFound;
        var isStart = call is Step.Start or StartPodContainer or RestartTask;
        // A pod stops its other containers first. NotFound is permanent, even if a dead container is still listed.
        if (task.IsPod && isStart && (isRejected || isNotFound))
            return new(PodProgress.End(task, TerminalStatus.OnError(task, error, moment.Now)), InspectResult.Unknown);
        if (isNotFound && call is not Step.Prepare && !task.IsPod) // the container is gone
            return prior with { Observed = InspectResult.Absent };
        if (isRejected && !task.IsDeleted && call is (Step.Prepare or Step.Start or RestartTask))
            return prior with { Task = task.WithStatus(TerminalStatus.OnError(task, error, moment.Now)) };
        return ScheduleRetry(prior, call, error, moment);
    }

    private static TaskAndContainer ScheduleRetry(
        TaskAndContainer prior, Step.Call call, RuntimeException error, Moment moment)
    {
        var failures = prior.Task.Failures + 1;
        var retryAt = moment.Now + RetryBackoff.Delay(failures, moment.Random);
        var task = prior.Task with { Failures = failures, RetryAt = retryAt };
        var blocksStart = call is Step.Prepare or Step.Start or StartPodContainer { IsRestart: false } or RestartTask;
        if (blocksStart && !task.IsDeleted && task.Status.Error != error.Message)
            task = task with { Status = task.Status.WithError(error.Message, error.Details) };
        var mayHaveChangedContainer = call is Step.Start or Step.Stop or Step.Prepare or StartPodContainer
            or StopSidecar or SuspendTask or RestartTask;
        return new TaskAndContainer(task, mayHaveChangedContainer ? InspectResult.Unknown : prior.Observed);
    }
}

/// <summary>The inputs that keep a step pure: the time, and a random number in [0, 1) for jitter.</summary>
public readonly record struct Moment(DateTimeOffset Now, double Random);
