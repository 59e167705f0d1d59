using System.Globalization;

namespace Orchestrator.Client.Convergence;

/// <summary>Computes a service's progress bars: one per slot (replica number), or per node for a global service. A
/// vacant slot is one that waits for a new task. Pure.</summary>
internal static class ProgressEvaluator
{
    public static ServiceProgress Evaluate(ServiceSnapshot service)
    {
        var slots = SlotsOf(service);
        var slotsWithDesiredTask = service.Tasks.Where(task => task.ShouldRun).Select(task => task.Slot).ToHashSet();
        var occupied = slots.FindAll(slot => IsOccupied(service, slot.Current, slotsWithDesiredTask));
        var total = service.IsGlobal ? occupied.Count : service.Desired;
        var bars = occupied.Select((slot, index) => slot.Describe(Label(service, slot.Current, index, total))).ToList();
        AddWaitingBars(bars, vacant: slots.Except(occupied), total);
        var unwanted = service.Tasks.Where(task => !task.ShouldRun).Concat(service.Outdated);
        return new ServiceProgress(bars, occupied.Count(slot => slot.HasSucceeded), total)
        {
            Stopping = unwanted.Count(service.IsUnfinishedOnLiveNode),
        };
    }

    /// <summary>Omits the tasks whose state is unknown, because their node is down.</summary>
    private static List<ObservedSlot> SlotsOf(ServiceSnapshot service) => service.Tasks
        .Where(task => ObservedTask.Rank(task.State) >= 0 && ObservedTask.Rank(task.DesiredState) >= 0)
        .Where(service.IsStateKnown)
        .GroupBy(task => service.IsGlobal ? task.NodeId : task.Slot.ToString("D10", CultureInfo.InvariantCulture))
        .OrderBy(group => group.Key, StringComparer.Ordinal)
        .Select(tasks => new ObservedSlot(service, tasks)).ToList();

    private static bool IsOccupied(ServiceSnapshot service, ObservedTask current, HashSet<int> slotsWithDesiredTask)
    {
        if (service.IsJob || current.ShouldRun)
            return true;
        // An exited task only looks current if its successor is on a down node. That successor will be replaced.
        var hasHiddenSuccessor = !service.IsGlobal && slotsWithDesiredTask.Contains(current.Slot);
        return service.HasEndedForGood(current) && !hasHiddenSuccessor;
    }

    /// <summary>Adds bars up to the total. They show why the last tasks of the vacant slots failed.</summary>
    private static void AddWaitingBars(List<SlotProgress> bars, IEnumerable<ObservedSlot> vacant, int total)
    {
        var reasons = vacant.Select(slot => slot.FailureSummary()).Where(reason => reason.Length > 0).ToList();
        var occupied = bars.Count;
        for (var i = occupied; i < total; i++)
            bars.Add(new SlotProgress($"{i + 1}/{total}", "waiting", reasons.ElementAtOrDefault(i - occupied) ?? ""));
    }

    private static string Label(ServiceSnapshot service, ObservedTask task, int index, int total) =>
        service.IsGlobal
            ? service.Nodes.GetValueOrDefault(task.NodeId, task.NodeId.Length == 0 ? "no node yet" : task.NodeId)
            : $"{index + 1}/{Math.Max(total, index + 1)}";
}
