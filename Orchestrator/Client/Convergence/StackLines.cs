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

    public static IReadOnlyList<string> Render(IReadOnlyList<ObservedService> stack, LineStyle style)
    {
        // If not all services fit, the converged ones are only counted.
        var maxLines = style.Bars ? style.MaxSlots : int.MaxValue;
        var shown = stack.Count > maxLines ? stack.Where(service => !service.IsConverged) : stack;
        var done = stack.Count(service => service.IsConverged);
        return
        [
            .. shown.SelectMany(service => LinesOf(service, style)).Take(maxLines)
                .Append($"overall progress: {done} out of {stack.Count} services")
                .Select(line => ProgressLines.Truncate(line, style)),
        ];
    }

    private static IEnumerable<string> LinesOf(ObservedService service, LineStyle style)
    {
        var (snapshot, progress, rollout) = service;
        yield return snapshot.FirstRunAt is not null // a cron job that has not run yet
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
        foreach (var slot in progress.Slots.Where(slot => slot.Reason.Length > 0).Take(MaxTaskErrors))
            yield return $"{snapshot.Name} {ProgressLines.Line(slot, 0, style)}";
    }
}
