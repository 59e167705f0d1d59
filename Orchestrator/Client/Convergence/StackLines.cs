namespace Orchestrator.Client.Convergence;

/// <summary>A snapshot of a stack's service, with its rollout's progress and state (the verdict).</summary>
internal sealed record ObservedService(Observation State, ServiceProgress Progress, Verdict Verdict)
{
    public bool IsConverged => Verdict.Kind == VerdictKind.Converged;

    public bool HasFailed => Verdict.Kind is VerdictKind.Paused or VerdictKind.RolledBack or VerdictKind.Ended;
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
        var (state, progress, verdict) = service;
        yield return state.FirstRunAt is not null // a scheduled job that has not run yet
            ? $"{state.Name}: {verdict.Message}"
            : $"{state.Name}: {progress.Done} out of {progress.Total} tasks" + (verdict.Kind switch
            {
                VerdictKind.Verifying => ", waiting to confirm that tasks are stable",
                VerdictKind.Converged when state.IsUnverified => $", {state.UpdateMessage}",
                VerdictKind.Converged => state.IsJob ? " completed" : ", converged",
                _ when state.UpdateState == "rollback_started" => $", rolling back: {state.UpdateMessage}",
                _ when state.IsHeld || state.IsAnalyzed => $", {state.UpdateMessage}", // awaits a job or an analysis
                _ => "",
            });
        foreach (var slot in progress.Slots.Where(slot => slot.Reason.Length > 0).Take(MaxTaskErrors))
            yield return $"{state.Name} {ProgressLines.Line(slot, 0, style)}";
    }
}
