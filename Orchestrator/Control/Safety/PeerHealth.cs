using Orchestrator.Control.Services;

namespace Orchestrator.Control.Safety;

/// <summary>Judges from its task history whether a peer that is down will recover. A peer is a service that runs one
/// replica of a database. Its history has the current task, and the earlier tasks that this one replaced.</summary>
internal sealed class PeerHealth(StateSnapshot state, Service peer)
{
    private readonly ServiceTask[] _history = [.. state.TasksOf(peer.Id).Values];

    public IEnumerable<ServiceTask> CurrentTasks => _history.Where(task => task.IsDesiredToRun());

    public NodeId? LastHealthyNode => OnceHealthyTasks.MaxBy(task => task.Meta.CreatedAt)?.NodeId;

    private IEnumerable<ServiceTask> OnceHealthyTasks => _history.Where(WasHealthy);

    /// <summary>The task was ready, and did not crash soon afterwards.</summary>
    public static bool WasHealthy(ServiceTask task)
    {
        if (task.RunningSince is not { } since)
            return false;
        var hasCrashed = task.Status.State is TaskState.Failed or TaskState.Complete && TaskExits.CountsAsFailure(task);
        return !hasCrashed || task.Meta.UpdatedAt - since >= Defaults.StableRun;
    }

    /// <summary>The peer has been healthy before, will be restarted, and is not in a crash loop.</summary>
    public bool CanRecover() =>
        OnceHealthyTasks.Any() && !CurrentTasks.Any(task => Restarts.IsFinal(state, task) || IsInCrashLoop(task));

    /// <summary>The last change of a once healthy task, or of its first replacement. Further restart attempts do not
    /// count, or a peer that never becomes ready would prolong a wait forever.</summary>
    /// <remarks>Requires <see cref="CanRecover"/>.</remarks>
    public DateTimeOffset LastProgressAt()
    {
        var lastHealthyAt = OnceHealthyTasks.Max(LastChangeOf);
        return CurrentTasks.Where(task => task.Status.State.HoldsResources() && !IsFurtherAttempt(task))
            .Select(LastChangeOf).Append(lastHealthyAt).Max();

        bool IsFurtherAttempt(ServiceTask task) => task.Restart?.Attempts.LastOrDefault() > lastHealthyAt;
    }

    /// <summary>Shows that an update took the peer down. The state of the replacement is no evidence: without a health
    /// check, it looks ready between its crashes.</summary>
    public bool HasStoppedHealthyTaskSince(DateTimeOffset since) =>
        OnceHealthyTasks.Any(task => !task.IsDesiredToRun() && task.Meta.UpdatedAt >= since);

    private bool IsInCrashLoop(ServiceTask current)
    {
        if (current.Status is { IsRestarting: true, Restarts: >= Restarts.CrashLoop })
            return true; // the node keeps restarting its container
        // A recovery does not reset the count of failed tasks, so it matters only if no healthy task came after them.
        var lastOutcome = _history.Where(task => WasHealthy(task) || TaskExits.CountsAsFailure(task))
            .MaxBy(task => task.Meta.CreatedAt);
        return current.Restart?.Failures >= Restarts.CrashLoop && lastOutcome is not null && !WasHealthy(lastOutcome);
    }

    /// <summary>The loss of a task's node counts as a change, although it does not update the task's record.</summary>
    private DateTimeOffset LastChangeOf(ServiceTask task)
    {
        var node = state.Node(task.NodeId);
        var isLostSinceUpdate = node is { IsReady: false } && node.Status.Since > task.Meta.UpdatedAt;
        return isLostSinceUpdate ? node!.Status.Since : task.Meta.UpdatedAt;
    }
}
