using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Jobs;

/// <summary>The rules for the job of <c>exec --new --detach</c>. Its command is not known to be repeatable, so each run
/// begins it at most once. A finished job is kept only for its result. Pure.</summary>
public static class DetachedJobs
{
    public static bool IsDetached(ServiceSpec spec) =>
        spec.Mode.IsJob && spec.Labels.ContainsKey(OneOffLabels.Detached);

    public static bool HasFinished(Service service) =>
        service.Job?.Newest is { IsActive: false } && IsDetached(service.Spec);

    /// <summary>Whether a task of the run may have begun the command, so that no other task may follow it.</summary>
    internal static bool HasBegun(StateSnapshot state, ServiceId id, ulong run) =>
        state.Service(id) is { } service && IsDetached(service.Spec) && BegunTasks(state, id, run).Any();

    /// <summary>Whether the run's command was stopped by the cluster, or lost with its node.</summary>
    internal static bool WasInterrupted(StateSnapshot state, Service service, ulong run) =>
        IsDetached(service.Spec) && BegunTasks(state, service.Id, run).Any(task =>
            state.Node(task.NodeId) is null || task.Status.State == TaskState.Orphaned
            || (!task.IsDesiredToRun() && (task.Status.State.IsTerminal() || NodeEviction.IsNodeLost(state, task))));

    private static IEnumerable<ServiceTask> BegunTasks(StateSnapshot state, ServiceId id, ulong run) =>
        state.TasksOf(id).Values.Where(task => task.Run == run && task is { MayStart: true, NodeId: not null });
}
