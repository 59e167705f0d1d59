using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Rebalancing;

public static class RebalanceBlocker
{
    /// <param name="withLocalData">allows moves that leave local data behind, unless the data pins the task</param>
    /// <returns>null if its tasks may be moved</returns>
    public static SkippedService? Of(StateSnapshot state, Service service, bool withLocalData)
    {
        if (service.Spec.Mode.Kind != ModeKind.Replicated)
            return new(service, "not a replicated service", IsTemporary: false);
        var strategy = SchedulingRequest.StrategyOf(service.Spec, state);
        if (strategy is not (SchedulingStrategy.Spread or SchedulingStrategy.Usage))
            return new(service,
                $"its strategy is {strategy.ToString().ToLowerInvariant()}; only spread and usage can be rebalanced",
                IsTemporary: false);
        if (!Dependencies.Of(service.Spec).IsEmpty)
            return new(service, "its tasks follow the tasks whose network or volumes they share", IsTemporary: false);
        // Tasks that share a task's network or volumes would have to move with it, so their data counts too.
        if (state.TasksOf(service.Id).Values.SelectMany(task => SharedTasks.AllDependentsOf(task, state).Append(task))
            .Any(task => task.IsDesiredToRun() && VolumeFailover.IsPinnedByData(state, task)))
            return new(service, "its tasks stay with local volumes; move those with the command volume move",
                IsTemporary: false);
        if (!withLocalData && LocalDataOwners(state, service) is { } subject)
            return new(service, $"{subject} keep local data that would not move with them: name the service "
                + "explicitly to move them anyway", IsTemporary: false);
        return BusyReason(state, service) is { } reason ? new(service, reason, IsTemporary: true) : null;
    }

    /// <returns>a description of the tasks with local data; null if there are none</returns>
    private static string? LocalDataOwners(StateSnapshot state, Service service)
    {
        var tasks = state.ActiveTasksOf(service.Id).ToList();
        if (tasks.Exists(HasLocalData))
            return "its tasks";
        return tasks.SelectMany(task => SharedTasks.AllDependentsOf(task, state)).Any(HasLocalData)
            ? "tasks that share its network or volumes"
            : null;

        // Even read-only host files count: other nodes may not have them, and rebalancing is optional.
        bool HasLocalData(ServiceTask task) => LocalData.Has(state, task)
            || state.SpecOf(task).Template.AllMounts().Any(mount => MountPaths.HostPathOf(mount) is not null);
    }

    private static string? BusyReason(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is { IsInProgress: true } or { IsPaused: true })
            return "an update is in progress";
        return state.TasksOf(service.Id).Values.Select(task => BusyReason(state, service, task))
            .FirstOrDefault(reason => reason is not null);
    }

    private static string? BusyReason(StateSnapshot state, Service service, ServiceTask task)
    {
        if (!task.IsDesiredToRun())
            return task.Status.State.HoldsResources() && state.Node(task.NodeId) is { IsReady: true }
                ? "some tasks are stopping"
                : null;
        if (task.Eviction is not null)
            return "some tasks are being moved";
        if (task.Revision != service.TemplateRevision
            && !TemplateIdentity.AreEquivalent(state.SpecOf(task), service.Spec))
            return "an update is in progress";
        return task.Status.State is TaskState.Running or TaskState.Complete ? null : "not all tasks are running";
    }
}
