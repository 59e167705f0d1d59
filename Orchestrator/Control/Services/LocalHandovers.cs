using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Finds replacement tasks that a node may start as soon as their old task on that node has stopped, without
/// waiting for the managers (<see cref="ServiceTask.StartsAfter"/>). Pure; one instance for each decision.</summary>
/// <param name="slots">includes the slots of all tasks whose predecessor is sought</param>
internal sealed class LocalHandovers(TaskPlan plan, IReadOnlySet<TaskSlot> slots)
{
    private ILookup<TaskSlot, ServiceTask> Unfinished => field ??= plan.Tasks
        .Where(task => slots.Contains(task.SlotKey) && !task.Status.State.IsTerminal()).ToLookup(task => task.SlotKey);

    /// <summary>The node has already started the task, so its desired state must be updated to match.</summary>
    public static bool HasStarted(ServiceTask task) =>
        task is { StartsAfter: not null, Status.State: TaskState.Starting or TaskState.Running };

    /// <returns>the only other unfinished task of the slot, if it is stopping on the same node; else null</returns>
    public ServiceTask? PredecessorOf(ServiceTask task)
    {
        var state = plan.State;
        if (task is not { Run: 0, Status.State: TaskState.Ready, NodeId: { } id }) // only jobs have a run number
            return null;
        if (state.Node(id) is not { IsDown: false, IsOutdated: false }
            || ServiceOptions.Exclusive.Of(state.SpecOf(task)))
            return null;
        var others = Unfinished[task.SlotKey].Where(other => other.Id != task.Id).ToArray();
        return others is [{ Desired: > TaskState.Complete } stopping] && stopping.NodeId == id
            && !KeptVolumes.MayYetKeep(state, stopping) ? stopping : null;
    }
}
