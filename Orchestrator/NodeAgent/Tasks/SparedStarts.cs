using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Applies a task's <see cref="StartGrace"/> to its unhealthy containers. Pure.</summary>
internal static class SparedStarts
{
    public const string Reason = "the health check fails, but the container may still be preparing its data, so it "
        + "keeps running. To have it replaced instead, state a start period of 1s";

    /// <summary>If true, the result of <see cref="EndOf"/> depends on details that a listing lacks.</summary>
    public static bool MayApplyTo(TaskRecord task, ContainerObservation container) =>
        container.Health == ContainerHealth.Unhealthy && task is { Assignment.StartGrace: not null, IsStarting: true };

    /// <summary>Until when the main container is spared; null if it is not, or no longer.</summary>
    public static DateTimeOffset? EndOf(TaskRecord task, ContainerObservation running, DateTimeOffset now)
    {
        if (!MayApplyTo(task, running))
            return null;
        var grace = task.Assignment.StartGrace!;
        var isResuming = grace.CoversResume && task.Status.Suspension is not null;
        var end = (running.StartedAt ?? task.Status.Timestamp) + grace.Limit;
        return now < end && (isResuming || IsOnNewData(task, task.Assignment.Template.Container, running)) ? end : null;
    }

    /// <summary>Whether the container is unhealthy in the task's first start, and has a new volume.</summary>
    public static bool IsOnNewData(TaskRecord task, ContainerSpec spec, ContainerObservation container)
    {
        if (!MayApplyTo(task, container) || task.Status is not { State: TaskState.Starting, Restarts: 0 })
            return false;
        var grace = task.Assignment.StartGrace!;
        // The status has the time just before the start. The engine's own time may be later than the first write.
        return container.NewMounts.Any(
            mount => IsKept(mount) && (grace.IsFirstOnNode || mount.ChangedAt >= task.Status.Timestamp));

        bool IsKept(NewMount mount) => grace.Targets.Contains(mount.Target) || (mount.IsDeclared
            && (ImageVolumes.MountAt(spec, mount.Target) is not null
                || (task.Assignment.KeepsImageVolumeAt(container.NameInPod, mount.Target)
                    && container.Volumes.Any(kept => kept.Path == mount.Target))));
    }
}
