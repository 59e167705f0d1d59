using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>Explains why an update, drain or rebalancing has not stopped a task yet. Nothing is stored. Pure.</summary>
internal sealed class BlockedStops(StateSnapshot state)
{
    private readonly AvailabilityGate _gate = new(state);
    private readonly Dictionary<ServiceId, Rollout> _rollouts = [];

    /// <returns>null unless the task waits for the <see cref="AvailabilityGate"/></returns>
    public string? ReasonOf(ServiceTask task)
    {
        if (task.Desired != TaskState.Running || state.Service(task.ServiceId) is not { } service)
            return null;
        var isUpdated = service.UpdateStatus is { IsUnderWay: true } && task.Revision != service.TemplateRevision;
        if ((!isUpdated && task.Eviction is not { Gentle: true })
            || _gate.ReasonToWait([task], StopPurpose.Eviction) is not { } reason)
            return null;
        if (NodeFitness.IsDrained(state, task) && NodeFitness.IsProtected(state, task))
            return reason;
        var (progress, successors) = RolloutOf(service);
        var mustStopFirst = progress.StopsFirst(task)
            || (successors.TryGetValue(progress.SlotOf(task), out var next) && HeldResources.IsRefused(next));
        return progress.IsLeaving(task) && mustStopFirst ? _gate.ReasonToWait([task], progress.PurposeOf(task)) : null;
    }

    /// <returns>null unless every task that the update has yet to replace waits</returns>
    public string? ReasonOfUpdate(Service service)
    {
        string? reason = null;
        var upToDate = new UpToDate(state, service);
        foreach (var task in state.TasksOf(service.Id).Values)
        {
            if (task.Desired > TaskState.Complete || upToDate.Is(task) || NodeFitness.IsLost(state, task))
                continue;
            reason = task.Suspension?.Reason ?? ReasonOf(task);
            if (reason is null)
                break;
        }
        return reason;
    }

    private Rollout RolloutOf(Service service)
    {
        if (_rollouts.TryGetValue(service.Id, out var known))
            return known;
        // The plan is only read, so it needs neither the time nor ids.
        var plan = new TaskPlan(new(state, default, new(static _ => { })), service.Id);
        var progress = new UpdateProgress(plan, service);
        return _rollouts[service.Id] = new(progress, progress.Successors());
    }

    private sealed record Rollout(UpdateProgress Progress, Dictionary<TaskSlot, ServiceTask> Successors);
}
