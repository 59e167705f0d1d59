namespace Orchestrator.Client.Convergence;

/// <summary>A stack's service at one poll, with its rollout. Ended means that failed tasks are not replaced.</summary>
internal sealed record ObservedService(ServiceSnapshot State, ServiceProgress Progress, RolloutState Rollout)
{
    public bool IsConverged => Rollout.Kind == RolloutPhase.Converged;

    public bool HasReadyTasks => Rollout.Kind is RolloutPhase.Converged or RolloutPhase.Monitoring;

    public bool HasFailed =>
        Rollout.Kind is RolloutPhase.Paused or RolloutPhase.RolledBack or RolloutPhase.Ended or RolloutPhase.CrashLoop;
}

/// <summary>Renders a stack's progress as lines of text. Pure.</summary>
internal static class StackLines
{
    private const int MaxTaskErrors = 3;
    private const int MaxInSummary = 3;

    /// <summary>A terminal shows each unfinished service. A log shows only those that need attention, and the total at
    /// the end.</summary>
    public static IReadOnlyList<string> Render(IReadOnlyList<ObservedService> stack, LineStyle style)
    {
        var done = stack.Count(service => service.IsConverged);
        var lines = stack.SelectMany(service => LinesOf(service, style))
            .Take(style.Bars ? style.MaxSlots : int.MaxValue);
        if (style.Bars || done == stack.Count)
            lines = lines.Append($"overall progress: {done} out of {stack.Count} services");
        return [.. lines.Select(line => ProgressLines.Truncate(line, style))];
    }

    /// <returns>one line; null if nothing is awaited</returns>
    public static string? Summary(IReadOnlyList<ObservedService> stack)
    {
        var awaited = stack.Where(service => !service.IsConverged && !service.HasFailed)
            .OrderBy(service => service.State.WaitsForJob).ToList(); // the cause of a wait comes first
        var more = awaited.Count > MaxInSummary ? $"; and {awaited.Count - MaxInSummary} more" : "";
        return awaited.Count == 0
            ? null
            : $"Waiting for {string.Join("; ", awaited.Take(MaxInSummary).Select(LineOf))}{more}";
    }

    private static IEnumerable<string> LinesOf(ObservedService service, LineStyle style)
    {
        // A log gets a line again whenever it changes, so its lines omit the parts that change with normal progress.
        var snapshot = service.State;
        if (!style.Bars && snapshot.UpdateState == "rollback_started")
            yield return $"{snapshot.Name}: rolling back: {snapshot.UpdateMessage}";
        else if (NeedsAttention(snapshot) || (style.Bars && !service.IsConverged))
            yield return LineOf(service);
        foreach (var slot in service.Progress.Slots.Where(slot => slot.Reason.Length > 0).Take(MaxTaskErrors))
            yield return !style.Bars && slot.State is "assigned" or "accepted" or "preparing" or "ready"
                ? $"{snapshot.Name} {slot.Label}: {slot.Reason}"
                : $"{snapshot.Name} {ProgressLines.Line(slot, 0, style)}";
    }

    private static bool NeedsAttention(ServiceSnapshot service) =>
        service.FirstRunAt is not null || service.IsUnverified || service.IsAnalyzed || service.KeepsOldTask;

    private static string LineOf(ObservedService service)
    {
        var (snapshot, progress, rollout) = service;
        return snapshot.FirstRunAt is not null // a cron job that has not run yet
            ? $"{snapshot.Name}: {rollout.Message}"
            : $"{snapshot.Name}: {progress.Done} out of {progress.Total} tasks" + (rollout.Kind switch
            {
                RolloutPhase.Verifying => ", waiting to confirm that tasks are stable",
                RolloutPhase.Monitoring => $", {rollout.Message}",
                RolloutPhase.Converged when snapshot.IsUnverified => $", {snapshot.UpdateMessage}", // no new task ran
                RolloutPhase.Converged => snapshot.IsJob ? " completed" : ", converged",
                _ when snapshot.UpdateState == "rollback_started" => $", rolling back: {snapshot.UpdateMessage}",
                _ when snapshot.WaitsForJob || snapshot.IsAnalyzed => $", {snapshot.UpdateMessage}", // job or canary
                _ when snapshot.KeepsOldTask => $", {snapshot.UpdateMessage}",
                _ => "",
            });
    }
}
