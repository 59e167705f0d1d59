namespace Orchestrator.Control.Safety;

/// <summary>Finds the primary of a replicated database: the task that passes the service's role probe. Pure.</summary>
public static class Primaries
{
    /// <summary>If several tasks pass the probe, the last promoted one wins: a partitioned primary still passes after a
    /// failover. A task that is on a down node, not ready yet or stopping is chosen only if no other task
    /// passes.</summary>
    /// <returns>null if no task passes the probe</returns>
    public static ServiceTask? Of(StateSnapshot state, ServiceId service) => state.TasksOf(service).Values
        .Where(task => PassesProbe(state, task))
        .MaxBy(task => (RankOf(state, task), task.PromotionIndex));

    public static bool PassesProbe(StateSnapshot state, ServiceTask task) =>
        task is { Status: { IsPrimary: true, State: TaskState.Starting or TaskState.Running }, NodeId: { } node }
        && !task.IsIsolated && MayHostPrimary(state.Node(node));

    /// <summary>A down node counts while its host responds, because a database does not fail over for a stopped daemon.
    /// An outdated node counts too, because it keeps its tasks.</summary>
    public static bool MayHostPrimary(Node? node) =>
        node is { IsDown: false } or { Status: { IsDataPathDown: false, HasLeft: false } };

    /// <summary>Promotions are ordered by the Raft index, because the clocks of nodes and leaders may differ.</summary>
    public static ulong PromotionIndexAfter(StateSnapshot state, ServiceTask task, TaskStatus reported)
    {
        if (!reported.IsPrimary)
            return 0;
        return task.Status.IsPrimary ? task.PromotionIndex : state.Index;
    }

    public static bool MayChange(ServiceTask before, ServiceTask after) =>
        before.Status.IsPrimary || after.Status.IsPrimary;

    private static int RankOf(StateSnapshot state, ServiceTask task)
    {
        if (state.Node(task.NodeId!.Value)!.IsDown)
            return 0;
        return task is { Desired: <= TaskState.Running, Status.CurrentState: TaskState.Running } ? 2 : 1;
    }
}
