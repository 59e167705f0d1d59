namespace Orchestrator.Client.Convergence;

/// <summary>The tasks of one replica, or of one node for a global service: the current task and earlier ones.</summary>
internal sealed class ObservedSlot(ServiceSnapshot service, IEnumerable<ObservedTask> tasks)
{
    /// <summary>The current task comes first. Tasks that should run precede the others, the least advanced first. Among
    /// equal tasks, the newest comes first.</summary>
    private readonly List<ObservedTask> _tasks = tasks.OrderBy(task => ObservedTask.Rank(task.DesiredState))
        .ThenBy(task => task.ShouldRun ? ObservedTask.Rank(task.State) : 0)
        .ThenByDescending(task => task.CreatedAt).ToList();

    public ObservedTask Current => _tasks[0];

    public bool HasSucceeded => service.IsJob
        ? _tasks.Exists(task => task.State == "complete")
        : Current.State == "running" || (Current.State == "complete" && service.HasEndedForGood(Current));

    public bool HasFailed => service.HasEndedForGood(Current) && !HasSucceeded;

    public SlotProgress Describe(string label)
    {
        if (HasSucceeded)
            return new SlotProgress(label, service.IsJob ? "complete" : Current.State, "");
        if (HasFailed)
            return new SlotProgress(label, "ended", FailureSummary());
        return new SlotProgress(
            label, Current.State, Current.Reason.Length > 0 ? Current.Reason : FailureSummary(except: Current));
    }

    /// <returns>"" if no task has failed</returns>
    public string FailureSummary(ObservedTask? except = null)
    {
        var failed = _tasks.Where(task => task != except && task.State is "failed" or "rejected")
            .OrderBy(task => task.CreatedAt).ToList();
        if (failed.Count == 0)
            return "";
        var times = failed.Count == 1 ? "failed once" : $"failed {failed.Count} times, last";
        var last = failed[^1];
        return $"{times}: {(last.Reason.Length > 0 ? last.Reason : last.State)}";
    }
}
