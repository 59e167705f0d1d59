using MessagePack;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>The agent's stored state of one task: its assignment, its status, and the progress of its steps.</summary>
[MessagePackObject]
public sealed record TaskRecord
{
    [Key(0)] public required Assignment Assignment { get; init; }

    /// <summary>The latest observed status. Its state only advances.</summary>
    [Key(1)] public TaskStatus Status { get; init; } = new();

    /// <summary>Empty until there is a container.</summary>
    [Key(2)] public string ContainerId { get; init; } = "";

    /// <summary>The runtime has accepted a start, so the task must not be started again.</summary>
    [Key(3)] public bool Started { get; init; }

    [Key(4)] public bool Stopped { get; init; } // a stop call has succeeded

    [Key(5)] public bool Unhealthy { get; init; } // a stop for a failed health check or probe has begun

    /// <summary>The managers have deleted the task, so its containers and files are removed.</summary>
    [Key(6)] public bool IsDeleted { get; init; }

    [Key(7)] public int Failures { get; init; } // consecutive failed runtime calls, for the backoff

    /// <summary>The earliest time for the next runtime call.</summary>
    [Key(8)] public DateTimeOffset? RetryAt { get; init; }

    [Key(9)] public DateTimeOffset? DrainingSince { get; init; }

    /// <summary>A message for the user from the task's preparation. Included in every later status.</summary>
    [Key(10)] public string Notice { get; init; } = "";

    [Key(11)] public bool IsReady { get; init; } // the readiness probe passes; unrelated to TaskState.Ready

    /// <summary>Why the readiness probe fails, once the failure is reportable; otherwise empty.</summary>
    [Key(12)] public string ReadinessError { get; init; } = "";

    [Key(13)] public string LivenessError { get; init; } = "";

    /// <summary>Why the task is fenced: the node must stop it regardless of its desired state. Empty if not.</summary>
    [Key(14)] public string Fenced { get; init; } = "";

    /// <summary>The host's boot ID when the task was started or, if it has not started, when it was assigned.</summary>
    [Key(15)] public string Boot { get; init; } = "";

    /// <summary>The result of automatic port detection; null if it is off, or the task has not listened yet.</summary>
    [Key(16)] public PortScan? Scan { get; init; }

    /// <summary>Null for a task with one container, and until a pod's first inspection.</summary>
    [Key(17)] public PodRecord? Pod { get; init; }

    /// <summary>When the stopped containers start again; null unless a restart is pending.</summary>
    [Key(18)] public DateTimeOffset? RestartAt { get; init; }

    /// <summary>Consecutive short runs of the main container, which lengthen the delay of its restart.</summary>
    [Key(19)] public int ShortRuns { get; init; }

    /// <summary>The main container's current run passes the probe that finds the service's primary replica.</summary>
    [Key(20)] public bool IsPrimary { get; init; }

    /// <summary>A volume did not get the files that were uploaded for it. <see cref="Notice"/> names it.</summary>
    [Key(21)] public bool HasUnappliedUploads { get; init; }

    /// <summary>The slow HTTP requests that have delayed the task's stop; null if there were none.</summary>
    [Key(22)] public LongRequests? LongRequests { get; init; }

    /// <summary>The node stops the task because the host is shutting down, not at the managers' request.</summary>
    [Key(23)] public bool EndsWithHost { get; init; }

    public bool IsStarting => Status.CurrentState < TaskState.Running;

    public bool IsPod => Pod is not null || !Assignment.Template.PodContainers().IsEmpty;

    public TaskId TaskId => Assignment.TaskId;

    public TimeSpan StopGracePeriod => Assignment.Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod;

    public static TaskRecord New(Assignment assigned) => new()
    {
        Assignment = assigned,
        Status = assigned.StoredStatus.State > TaskState.Assigned
            ? assigned.StoredStatus
            : assigned.StoredStatus with { State = TaskState.Assigned },
        ContainerId = assigned.StoredStatus.Container?.ContainerId ?? "",
    };

    public static TaskRecord ForOrphanedContainer(TaskId task, string containerId) => new()
    {
        Assignment = new Assignment
        {
            TaskId = task,
            ServiceId = new ServiceId(""),
            NodeId = new NodeId(""),
            Desired = TaskState.Remove,
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "" } },
        },
        ContainerId = containerId,
        IsDeleted = true,
    };

    /// <summary>Drops the registry credentials, which are not needed once the container exists.</summary>
    public TaskRecord AfterPreparation(string notice) => this with
    {
        Notice = notice, Assignment = Assignment with { RegistryAuth = "" },
    };

    /// <summary>The record to use after an agent restart. The managers may have replaced the task meanwhile, so it is
    /// held at Ready, where no container starts, until they resend the assignments.</summary>
    public TaskRecord AfterRestart()
    {
        var isDesiredToRun = Assignment.Desired is >= TaskState.Ready and <= TaskState.Complete;
        // A task that already runs is held only if a restart of its containers could overlap with its replacement.
        if (isDesiredToRun && (Status.State <= TaskState.Starting || (MayStartAgain() && IsExclusive())))
            return this with { Assignment = Assignment with { Desired = TaskState.Ready, StartsAfter = null } };
        return this;
    }

    /// <summary>Lets a prepared replacement start without a manager once its predecessor has ended.</summary>
    public TaskRecord AfterPredecessor(TaskRecord other) =>
        Assignment.Desired == TaskState.Ready && Assignment.StartsAfter == other.TaskId
        && other.Status.State.IsTerminal() && !LacksDataOf(other)
            ? this with { Assignment = Assignment with { Desired = TaskState.Running } }
            : this;

    /// <summary>The managers replace this task once they learn of its predecessor's write.</summary>
    private bool LacksDataOf(TaskRecord other) => other.Status.Volumes.Any(
        own => own.IsWritten && Assignment.KeepsImageVolumeAt(own.Container, own.Path)
            && Assignment.RequiredVolumes.All(volume => volume.EngineName != own.EngineName));

    public TaskRecord AtHostShutdown() => Assignment.Desired >= TaskState.Shutdown || Status.State.IsTerminal()
        ? this
        : this with { EndsWithHost = true, Assignment = Assignment with { Desired = TaskState.Shutdown } };

    /// <summary>Adopts a new status, and fills in the fields that outlast a single observation.</summary>
    public TaskRecord WithStatus(TaskStatus next)
    {
        if (EndsWithHost && next.State == TaskState.Shutdown)
            next = TerminalStatus.OnHostShutdown(next);
        var isOutOfMemory = next is { Error.Length: > 0, StoredDetails.IsOutOfMemory: true };
        var killedAt = next.OutOfMemoryAt ?? Status.OutOfMemoryAt;
        var status = next with
        {
            Notice = Notice,
            HasUnappliedUploads = HasUnappliedUploads,
            OutOfMemoryAt =
                isOutOfMemory && (killedAt is null || killedAt < next.Timestamp) ? next.Timestamp : killedAt,
            // An error always gets structured details, because the managers would otherwise derive them from its text.
            StoredDetails = next.Error.Length == 0 ? null : next.StoredDetails ?? TaskError.Other,
            Suspension = next.Suspension ?? Status.Suspension,
            Claim = Status.Claim, // an older version may have saved one that it has not reported yet
            Facts = next.Facts.IsEmpty ? Status.Facts : next.Facts,
            RefusedRequest = Status.RefusedRequest,
            Volumes = next.Volumes.IsEmpty ? Status.Volumes : next.Volumes,
            Restarts = Math.Max(next.Restarts, Status.Restarts),
            IsRestarting = (next.IsRestarting || Status.IsRestarting) && !next.IsServing, // until it serves again
        };
        return this with { Status = status };
    }

    /// <summary>Keeps the first request that the task's Docker socket refused.</summary>
    public TaskRecord WithRefusal(string request) => Status.RefusedRequest.Length > 0 || Status.State.IsTerminal()
        ? this
        : this with { Status = Status with { RefusedRequest = request } };

    /// <summary>Merges the latest assignment. The desired and observed states only advance.</summary>
    public TaskRecord Merge(Assignment assigned)
    {
        var desired = assigned.Desired >= Assignment.Desired ? assigned.Desired : Assignment.Desired;
        var merged = this with
        {
            Assignment = assigned with { Desired = desired },
            Status = assigned.StoredStatus.State > Status.State ? assigned.StoredStatus : Status,
            IsDeleted = false,
        };
        return IsDeleted && !merged.Status.State.IsTerminal() ? merged.AfterInterruptedRemoval() : merged;
    }

    /// <summary>After a cluster restore, a task can be assigned again while its node removes it. Its container may be
    /// stopping or gone, so the task is fenced: it no longer counts as ready, and its end is not a failure.</summary>
    private TaskRecord AfterInterruptedRemoval()
    {
        const string Reason = "stopped by its node: the task was briefly not assigned to it";
        return this with { Fenced = Reason, Status = Status.WithError(Reason) };
    }

    /// <summary>The containers may start again after a stop for a backup or move, or by the restart policy.</summary>
    public bool MayStartAgain() => Status.Suspension is not null || Assignment.InPlaceRestart is not null;

    /// <summary>An exclusive task must never run at the same time as its replacement.</summary>
    public bool IsExclusive() => ServiceOptions.Exclusive.Read(Assignment.ServiceLabels);

    /// <summary>A fenced task is stopped before anything is inspected, because an inspection can hang.</summary>
    public bool MustStopNow() =>
        Fenced.Length > 0 && !Stopped && ContainerId.Length > 0 && !Status.State.IsTerminal();

    /// <summary>The time since the container's start. It is negative if the clock was set back.</summary>
    public TimeSpan AgeOf(ContainerObservation running, DateTimeOffset now) =>
        now - (running.StartedAt ?? Status.Timestamp);

    /// <summary>The time for the next status. While the containers restart, the reported state stays Running. Managers
    /// ignore a status with the same state and an older time, so the time must not go backwards then.</summary>
    public DateTimeOffset NextTimestamp(DateTimeOffset now) =>
        Status.IsRestarting && now < Status.Timestamp ? Status.Timestamp : now;

    /// <summary>Whether this is the task's main container, and not a duplicate with the same labels.</summary>
    public bool IsMain(ContainerObservation container) =>
        container.NameInPod.Length == 0 && (ContainerId.Length == 0 || container.ContainerId == ContainerId);

    /// <summary>Whether this is any of the task's containers, and not a duplicate.</summary>
    public bool Owns(ContainerObservation container) => IsMain(container) || HasPodContainer(container);

    private bool HasPodContainer(ContainerObservation container) => IsPod && container.NameInPod.Length > 0
        && (Pod?.Find(container.NameInPod)?.ContainerId is not { Length: > 0 } id || id == container.ContainerId);

    /// <summary>The IDs of init containers and sidecars. Only the status has them until the first inspection.</summary>
    public IEnumerable<string> PodContainerIds() => (Pod?.Containers ?? [])
        .Where(container => container.Name != PodRole.Pause).Select(container => container.ContainerId)
        .Union(Status.Containers.Select(container => container.ContainerId)).Where(id => id.Length > 0);

    public bool HasContainer(string id) =>
        ContainerId == id || (Pod is { } pod && pod.Containers.Any(container => container.ContainerId == id));

    /// <summary>Whether to report the status again. Each change is reported when it happens, so that is needed only if
    /// the managers' copy (<c>known</c>) lacks something, and an earlier report may have been lost.</summary>
    /// <param name="isCompleteSet">the agent has reconnected, and received all of its assignments</param>
    public bool NeedsReport(TaskStatus known, bool isCompleteSet)
    {
        var wasClusterRestored = known.State == TaskState.Assigned && Status.State > TaskState.Assigned;
        // An older leader ignores facts. A report that changes nothing is not stored, and causes no new assignment.
        var mayLackClaim = !Status.Facts.IsEmpty && known.Claim is null && !known.State.IsTerminal();
        return (mayLackClaim || !AddsNothingTo(known)) && (isCompleteSet || wasClusterRestored);
    }

    /// <summary>Whether the other status has a later state, or the same state and details.</summary>
    public bool AddsNothingTo(TaskStatus known) =>
        Status.State < known.State
        || (Status.State == known.State
            && Status.Error == known.Error
            && Status.Message == known.Message
            && Status.AwaitsMinReady == known.AwaitsMinReady
            && Status.Suspension == known.Suspension
            && Status.Restarts == known.Restarts
            && Status.IsPrimary == known.IsPrimary
            && (Status.OutOfMemoryAt is null || Status.OutOfMemoryAt <= known.OutOfMemoryAt)
            && (Status.RefusedRequest.Length == 0 || Status.RefusedRequest == known.RefusedRequest)
            && Status.Volumes.Select(AsObserved).SequenceEqual(known.Volumes.Select(AsObserved))
            && Status.Detected == known.Detected // the automatically detected ports
            && Status.Container == known.Container
            && Status.Containers.SequenceEqual(known.Containers));

    private static ImageVolume AsObserved(ImageVolume volume) => volume with { IsOfDatabase = false };
}
