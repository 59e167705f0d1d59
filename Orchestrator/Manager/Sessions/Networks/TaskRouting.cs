using Orchestrator.Control.Volumes;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The conditions of a task that decide whether it gets traffic. Pure.</summary>
internal static class TaskRouting
{
    public static bool IsReady(ServiceTask task) => task.Status.IsServing && task.IsDesiredToRun()
        && !task.IsIsolated && (task.Suspension is null || Suspensions.HasResumed(task));

    /// <summary>The task is suspended, for example for a backup. Its node may resume it at a time when no manager is
    /// available to update the routes.</summary>
    public static bool MayResume(ServiceTask task) => task.Suspension is not null && ShouldRun(task)
        && task.Suspension.PhaseIn(task.Status) is not null; // the node has begun the suspension

    public static bool ShouldRun(ServiceTask task) => task.Desired is TaskState.Running or TaskState.Complete;

    /// <summary>A replacement that may start, and so may become ready while no manager can update the routes.</summary>
    public static bool IsTakingOver(ServiceTask task) => task is
    {
        MayStart: true, Desired: <= TaskState.Running, Restart: not null, Status.State: < TaskState.Running,
    };

    public static bool IsReadyOnLiveNode(StateSnapshot state, ServiceTask task) =>
        IsReady(task) && task.NodeId is { } node && RouteChanges.IsReachable(state.Node(node));
}
