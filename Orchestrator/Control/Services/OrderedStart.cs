using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Services;

/// <summary>Starts each slot of an <see cref="IdentityOptions.Ordered"/> service once lower slots are ready.</summary>
/// <remarks>Only a slot's first start waits. Restarted members of a quorum can only become ready together.</remarks>
public static class OrderedStart
{
    /// <summary>The task's slot has never been allowed to start. Meaningful only in an ordered service.</summary>
    public static bool AwaitsTurn(ServiceTask task) => task.Desired == TaskState.Ready && IsFirst(task);

    /// <summary>No earlier task of its slot was allowed to start.</summary>
    public static bool IsFirst(ServiceTask task) => task.Restart is null or { IsFirstStart: true };

    /// <summary>The lowest slot that is not ready; <see cref="int.MaxValue"/> if all are.</summary>
    public static int FirstUnreadySlot(StateSnapshot state, IEnumerable<ServiceTask> tasks) =>
        tasks.GroupBy(task => task.Slot)
            .Where(slot => !slot.Any(task => task.Status.IsServing && !NodeEviction.IsNodeLost(state, task)))
            .Select(slot => slot.Key).DefaultIfEmpty(int.MaxValue).Min();

    /// <returns>null if the task does not wait for a lower slot</returns>
    public static string? ReasonToWait(StateSnapshot state, Service service, ServiceTask task)
    {
        if (!IdentityOptions.Ordered.Of(service.Spec) || !AwaitsTurn(task))
            return null;
        var firstUnready = FirstUnreadySlot(state, state.ActiveTasksOf(service.Id));
        return firstUnready < task.Slot ? $"waiting for {service.Spec.Name}.{firstUnready} to be ready" : null;
    }
}
