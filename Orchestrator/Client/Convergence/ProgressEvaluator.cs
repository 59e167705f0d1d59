using System.Globalization;

namespace Orchestrator.Client.Convergence;

/// <summary>Computes a service's progress bars: one per slot (replica number), or per node for a global service. Each
/// slot's tasks are sorted so that the first is the current one, which determines the state of the bar. Pure.</summary>
/// <remarks>The snapshot's <c>Tasks</c> have the current spec, and its <c>Outdated</c> tasks have another one. Its
/// <c>Nodes</c> are only those that are not down.</remarks>
internal static class ProgressEvaluator
{
    private static readonly string[] Lifecycle =
    [
        "new", "allocated", "pending", "assigned", "accepted", "preparing", "ready", "starting", "running", "complete",
        "shutdown", "failed", "rejected",
    ];

    private static readonly int Running = Rank("running");
    private static readonly int Complete = Rank("complete");

    /// <summary>The state's position in the task lifecycle; −1 for states that no longer count.</summary>
    public static int Rank(string state) => Array.IndexOf(Lifecycle, state);

    public static ServiceProgress Evaluate(ServiceSnapshot service)
    {
        var slotsExpectingTask = service.Tasks.Where(task => !service.IsGlobal && ShouldRun(task))
            .Select(task => task.Slot).ToHashSet();
        var slotsByHasBar = TasksBySlot(service).ToLookup(tasks => GetsOwnBar(tasks[0]));
        var (slots, vacant) = (slotsByHasBar[true].ToList(), slotsByHasBar[false]);
        var total = service.IsGlobal ? slots.Count : service.Desired;
        var bars = slots.Select((tasks, i) => Describe(SlotLabel(service, tasks[0], i, total), service, tasks))
            .ToList();
        if (!service.IsGlobal)
            AddEmptySlots(bars, vacant, total);
        return new ServiceProgress(bars, slots.Count(tasks => HasSucceeded(service, tasks)), total)
        {
            Failed = slots.Count(tasks => HasEndedForGood(service, tasks[0]) && !HasSucceeded(service, tasks)),
            Stopping = service.Tasks.Count(task => !ShouldRun(task) && IsUnfinishedOnLiveNode(service, task))
                + service.Outdated.Count(task => IsUnfinishedOnLiveNode(service, task)),
        };

        // An exited task gets no bar if its slot still expects a task: one on a down node, which TasksBySlot omits.
        bool GetsOwnBar(ObservedTask task) => service.IsJob || ShouldRun(task)
            || (HasEndedForGood(service, task) && !slotsExpectingTask.Contains(task.Slot));
    }

    private static IEnumerable<List<ObservedTask>> TasksBySlot(ServiceSnapshot service) => service.Tasks
        .Where(task => Rank(task.State) >= 0 && Rank(task.DesiredState) >= 0 && IsStateKnown(service, task))
        .GroupBy(task => service.IsGlobal ? task.NodeId : task.Slot.ToString("D10", CultureInfo.InvariantCulture))
        .OrderBy(group => group.Key, StringComparer.Ordinal).Select(CurrentTaskFirst);

    /// <summary>For a canary update: whether every replica has started, and every replaced task has stopped.</summary>
    public static bool HasAllReplicas(ServiceSnapshot service)
    {
        var tasks = service.Tasks.Concat(service.Outdated).Where(task => IsStateKnown(service, task)).ToList();
        var filledSlots = tasks.Where(task => ShouldRun(task) || HasEndedForGood(service, task))
            .DistinctBy(task => task.Slot).Count();
        // If every replica is a canary, one extra slot may keep an old task as the baseline to compare them with.
        var maxSurge = service.Desired > 0 && service.Tasks.Count(ShouldRun) >= service.Desired ? 1 : 0;
        return filledSlots >= service.Desired
            && tasks.Where(ShouldRun).DistinctBy(task => task.Slot).Count() <= service.Desired + maxSurge
            && tasks.TrueForAll(HasConverged);

        bool HasConverged(ObservedTask task) =>
            ShouldRun(task) ? Rank(task.State) >= Running : !IsUnfinishedOnLiveNode(service, task);
    }

    /// <summary>False for a task on a down node, which gets replaced, unless it is a finished replica.</summary>
    private static bool IsStateKnown(ServiceSnapshot service, ObservedTask task) =>
        task.NodeId.Length == 0 || service.Nodes.ContainsKey(task.NodeId)
        || (!service.IsGlobal && Rank(task.State) > Running);

    private static List<ObservedTask> CurrentTaskFirst(IEnumerable<ObservedTask> slot) =>
    [
        .. slot.OrderBy(task => Rank(task.DesiredState)).ThenBy(task => ShouldRun(task) ? Rank(task.State) : 0)
            .ThenByDescending(task => task.CreatedAt),
    ];

    private static bool ShouldRun(ObservedTask task) => IsAtMost(task.DesiredState, Complete);

    private static bool IsUnfinishedOnLiveNode(ServiceSnapshot service, ObservedTask task) =>
        service.Nodes.ContainsKey(task.NodeId) && IsAtMost(task.State, Running);

    private static bool IsAtMost(string state, int maxRank) => Array.IndexOf(Lifecycle, state, 0, maxRank + 1) >= 0;

    /// <summary>False while an outdated task should run in the slot, as during a rollback. The exited task is then
    /// from before the update, and the slot will get a new one.</summary>
    private static bool HasEndedForGood(ServiceSnapshot service, ObservedTask last) =>
        last is { DesiredState: "shutdown", State: "complete" or "failed" or "rejected" }
        && !service.Outdated.Any(task => task.Slot == last.Slot && ShouldRun(task));

    private static bool HasSucceeded(ServiceSnapshot service, List<ObservedTask> tasks) => service.IsJob
        ? tasks.Any(task => task.State == "complete")
        : tasks[0].State == "running" || (tasks[0].State == "complete" && HasEndedForGood(service, tasks[0]));

    /// <summary>Adds the slots that have no desired task, with the reasons why their last tasks ended.</summary>
    private static void AddEmptySlots(List<SlotProgress> bars, IEnumerable<List<ObservedTask>> vacant, int total)
    {
        var reasons = vacant.Select(tasks => FailureSummary(null, tasks)).Where(reason => reason.Length > 0).ToList();
        var occupied = bars.Count;
        for (var i = occupied; i < total; i++)
            bars.Add(new SlotProgress($"{i + 1}/{total}", "waiting", reasons.ElementAtOrDefault(i - occupied) ?? ""));
    }

    private static string SlotLabel(ServiceSnapshot service, ObservedTask task, int index, int total) =>
        service.IsGlobal
            ? service.Nodes.GetValueOrDefault(task.NodeId, task.NodeId.Length == 0 ? "no node yet" : task.NodeId)
            : $"{index + 1}/{Math.Max(total, index + 1)}";

    private static SlotProgress Describe(string label, ServiceSnapshot service, List<ObservedTask> tasks)
    {
        var current = tasks[0];
        if (HasSucceeded(service, tasks))
            return new SlotProgress(label, service.IsJob ? "complete" : current.State, "");
        if (HasEndedForGood(service, current))
            return new SlotProgress(label, "ended", FailureSummary(null, tasks));
        return new SlotProgress(
            label, current.State, current.Reason.Length > 0 ? current.Reason : FailureSummary(current, tasks));
    }

    private static string FailureSummary(ObservedTask? current, List<ObservedTask> tasks)
    {
        var failed = tasks.Where(task => task != current && task.State is "failed" or "rejected")
            .OrderBy(task => task.CreatedAt).ToList();
        if (failed.Count == 0)
            return "";
        var times = failed.Count == 1 ? "failed once" : $"failed {failed.Count} times, last";
        var last = failed[^1];
        return $"{times}: {(last.Reason.Length > 0 ? last.Reason : last.State)}";
    }
}
