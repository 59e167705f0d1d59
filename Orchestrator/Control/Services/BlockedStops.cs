using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Services;

/// <summary>Explains why an update, drain or move cannot stop a task yet, as under a disruption budget. Pure.</summary>
public sealed class BlockedStops(StateSnapshot state)
{
    private readonly DisruptionCheck _budgetsWithoutTime = new(state, default);
    private readonly Dictionary<ServiceId, Rollout> _rollouts = [];

    /// <returns>why the task may not stop yet; null if it need not stop, or nothing blocks it</returns>
    public string? ReasonOf(ServiceTask task)
    {
        if (task.Desired != TaskState.Running || state.Service(task.ServiceId) is not { } service)
            return null;
        var needsUpdate = service.UpdateStatus is { IsInProgress: true } && task.Revision != service.TemplateRevision;
        var unmetConstraint = TasksToEvict.UnmetConstraint(state, task);
        if (unmetConstraint is not null && TasksToEvict.IsKept(state, task))
            return $"{unmetConstraint}; the task stays, because no other node can run it";
        var mustStop = needsUpdate || unmetConstraint is not null || task.Eviction is { IsGraceful: true };
        return mustStop ? BudgetReasonOf(task, service) : null;
    }

    /// <returns>why a disruption budget forbids the stop; null if none does</returns>
    private string? BudgetReasonOf(ServiceTask task, Service service)
    {
        var budgets = BudgetCheckOf(service);
        // Finding the task's actual cause is costly, so a drain, which has the strictest rules, is tried first.
        if (budgets.ReasonToWait([task], StopCause.Drain) is not { } reason)
            return null;
        if (NodeEviction.IsBeingDrained(state, task) && NodeEviction.IsProtectedFromDrain(state, task))
            return reason; // for example, a database member that has its data on the drained node
        return CauseToStopNow(task, service) is { } cause ? budgets.ReasonToWait([task], cause) : null;
    }

    /// <returns>why the task must stop now; null if it need not, or if its replacement starts first</returns>
    private StopCause? CauseToStopNow(ServiceTask task, Service service)
    {
        if (ExcludedTasks.IsExcluded(state, task, service.Spec))
            return StopCause.Update; // the spec of a global service now excludes the task's node
        var (progress, replacements) = _rollouts.Entry(service.Id) ??= RolloutOf(service);
        var replacement = replacements.GetValueOrDefault(progress.SlotOf(task));
        // An unschedulable replacement may need the task's resources, so even start-first must stop the task.
        var needsRoom = replacement is not null && UpdateDeadlocks.IsUnschedulable(replacement);
        return progress.Order.StopsFirst(task) || needsRoom ? progress.CauseOf(task) : null;
    }

    /// <returns>why the update is blocked; null if any outdated task can still be replaced</returns>
    public string? ReasonUpdateIsBlocked(Service service)
    {
        if (UnplaceableUpdate.Of(state, service) is { StopsService: false } unplaceable)
            return unplaceable.Reason;
        string? reason = null;
        var upToDate = new UpToDate(state, service);
        foreach (var task in state.ActiveTasksOf(service.Id))
        {
            if (upToDate.Includes(task) || NodeEviction.IsNodeLost(state, task))
                continue;
            reason = task.Suspension?.Reason ?? ReasonOf(task);
            if (reason is null)
                return null; // this task can be replaced
        }
        return reason; // all outdated tasks are blocked, and the last one serves as the example
    }

    /// <summary>This class has no clock. Only a member of a database cluster needs one, to time out its wait for
    /// another member. A task record is written when that wait ends, so the latest write serves as "now".</summary>
    private DisruptionCheck BudgetCheckOf(Service service)
    {
        if (!ServiceGroups.IsCandidate(state, service))
            return _budgetsWithoutTime;
        var metadata = state.TasksOf(service.Id).Values.Select(task => task.Meta).Append(service.Meta);
        return new(state, metadata.Max(meta => meta.UpdatedAt));
    }

    private Rollout RolloutOf(Service service)
    {
        // This plan is never applied, so it gets a dummy time and a dummy ID generator.
        var plan = new TaskPlan(new ReconcileContext(state, Now: default, new IdSource(static _ => { })), service.Id);
        var progress = new UpdateProgress(plan, service);
        return new(progress, progress.Replacements());
    }

    private sealed record Rollout(UpdateProgress Progress, Dictionary<TaskSlot, ServiceTask> Replacements);
}
