using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// What a look at a service finds nearly always while its tasks start: there is nothing to do. One pass over the
/// tasks shows it, where the steps of a reconciliation make some ten.
/// </summary>
internal static class QuietService
{
    /// <summary>
    /// Each slot has its one task, of the newest template, not ended and on a node that is there; none waits for a
    /// moment or for another task.
    /// </summary>
    /// <param name="historyLimit">tasks of a slot that are kept</param>
    public static bool Is(StateSnapshot state, Service service, int historyLimit)
    {
        if (service.Spec.Mode.Kind != ModeKind.Replicated
            || service.UpdateStatus is { IsUnderWay: true } or { IsPaused: true }
            || OneShots.AwaitedBy(state, service) is not null)
            return false;
        var tasks = state.TasksOf(service.Id);
        var replicas = state.ReplicasOf(service);
        if ((ulong)tasks.Count < replicas)
            return false;
        var (kept, wanted, count) = (new int[replicas], new bool[replicas], 0UL);
        var most = historyLimit < 0 ? int.MaxValue : Math.Max(historyLimit, 1);
        foreach (var task in tasks.Values)
        {
            var slot = task.Slot - 1;
            if ((ulong)slot >= replicas || ++kept[slot] > most)
                return false;
            if (task.Desired == TaskState.Shutdown && task.Status.State.IsTerminal())
                continue;
            if (wanted[slot] || !IsWell(state, service, task))
                return false;
            wanted[slot] = true;
            count++;
        }
        return count == replicas;
    }

    private static bool IsWell(StateSnapshot state, Service service, ServiceTask task) =>
        task is { Desired: TaskState.Running, Eviction: null, OnlyNode: null, Run: 0 }
        && task.Revision == service.TemplateRevision && !task.Status.State.IsTerminal()
        && (task.NodeId is not { } id
            || state.Node(id) is { IsDown: false, Spec.Availability: not Availability.Drain })
        && (service.Spec.Template.Placement is not { Constraints.IsEmpty: false }
            || UnfitTasks.UnmetConstraint(state, task) is null);
}
