using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Jobs;

/// <summary>The rules for the job of <c>exec --new --detach</c>. Its command is not known to be repeatable, so each run
/// begins it at most once. A finished job is kept only for its result. Pure.</summary>
public static class DetachedJobs
{
    public static bool IsDetached(ServiceSpec spec) =>
        spec.Mode.Kind == ModeKind.ReplicatedJob && spec.Labels.ContainsKey(OneOffLabels.Detached);

    /// <summary>Whether the job gets no task without a new request. Anyone can set the label, also on a job that a
    /// schedule or a stack runs again.</summary>
    public static bool HasFinished(Service service) =>
        service is { Job.Newest.IsActive: false, Spec: var spec } && IsDetached(spec) && !JobRuns.IsScheduled(spec)
        && !ServiceOptions.Run.IsSet(spec) && !spec.Labels.ContainsKey(StackLabels.Namespace);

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
