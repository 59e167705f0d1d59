namespace Orchestrator.Client.Convergence;

/// <summary>A snapshot of a stack's service, with its rollout's progress and state (the verdict).</summary>
internal sealed record ObservedService(ServiceSnapshot State, ServiceProgress Progress, RolloutState Rollout)
{
    public bool IsConverged => Rollout.Kind == RolloutPhase.Converged;

    public bool HasFailed => Rollout.Kind is RolloutPhase.Paused or RolloutPhase.RolledBack or RolloutPhase.Ended;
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
        var (state, progress, rollout) = service;
        yield return state.FirstRunAt is not null // a scheduled job that has not run yet
            ? $"{state.Name}: {rollout.Message}"
            : $"{state.Name}: {progress.Done} out of {progress.Total} tasks" + (rollout.Kind switch
            {
                RolloutPhase.Verifying => ", waiting to confirm that tasks are stable",
                RolloutPhase.Converged when state.IsUnverified => $", {state.UpdateMessage}",
                RolloutPhase.Converged => state.IsJob ? " completed" : ", converged",
                _ when state.UpdateState == "rollback_started" => $", rolling back: {state.UpdateMessage}",
                _ when state.WaitsForJob || state.IsAnalyzed => $", {state.UpdateMessage}", // awaits a job or an analysis
                _ => "",
            });
        foreach (var slot in progress.Slots.Where(slot => slot.Reason.Length > 0).Take(MaxTaskErrors))
            yield return $"{state.Name} {ProgressLines.Line(slot, 0, style)}";
    }
}
