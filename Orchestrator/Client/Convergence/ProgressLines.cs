using System.Text.RegularExpressions;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Convergence;

/// <param name="Bars">show a progress bar for each slot without an error</param>
/// <param name="MaxSlots">with more slots than this, only a summary is shown</param>
/// <param name="Width">longer lines are truncated; 0 means no limit</param>
internal sealed record LineStyle(bool Bars, bool Colour, int MaxSlots, int Width)
{
    public static LineStyle Plain { get; } = new(false, false, 20, 0);
}

/// <summary>Renders the progress of a rollout, like <c>docker service update</c>. A slot is a replica. Pure.</summary>
internal static partial class ProgressLines
{
    private const int BarWidth = 40;
    private const int MaxErrors = 5;
    private const string Green = "\e[32m";
    private const string Yellow = "\e[33m";
    private const string Reset = "\e[0m";

    public static IReadOnlyList<string> Render(
        ServiceSnapshot service, ServiceProgress progress, RolloutState rollout, LineStyle style)
    {
        if (service.FirstRunAt is not null) // a cron job has no tasks to show before its first run
            return [rollout.Message];
        var isSummary = progress.Slots.Count > style.MaxSlots;
        var slots = isSummary ? progress.Slots.Where(slot => slot.Reason.Length > 0).Take(MaxErrors) : progress.Slots;
        var noun = service.IsJob ? "tasks completed" : "tasks";
        List<string> lines = [$"overall progress: {progress.Done} out of {progress.Total} {noun}"];
        if (service.UpdateState is "rollback_started")
            lines.Add($"rollback: {service.UpdateMessage}");
        // The message names the awaited job, reports the canary analysis, or says why the new version never ran.
        if (service.WaitsForJob || service.IsAnalyzed || service.IsUnverified || service.KeepsOldTask)
            lines.Add(service.UpdateMessage);
        var width = progress.Slots.Count == 0 ? 0 : progress.Slots.Max(slot => slot.Label.Length);
        lines.AddRange(slots.Select(slot => Line(slot, width, style)));
        // During a canary stage, an old task may keep running, so it is not shown as stopping.
        var keepsOldTask = service.IsAnalyzed || service.IsCanary || service.KeepsOldTask;
        if (progress.Stopping > 0 && progress.Done >= progress.Total && !keepsOldTask)
            lines.Add($"still stopping: {progress.Stopping} {(progress.Stopping == 1 ? "task" : "tasks")}");
        if (FinalLine(service, progress, rollout) is { } finalLine)
            lines.Add(finalLine);
        return lines.Select(line => Truncate(line, style)).ToList();
    }

    private static string? FinalLine(ServiceSnapshot service, ServiceProgress progress, RolloutState rollout) =>
        rollout.Kind switch
    {
        RolloutPhase.Verifying => "verify: waiting to confirm that tasks are stable",
        RolloutPhase.Monitoring => $"verify: {rollout.Message}",
        RolloutPhase.Converged when rollout.Message.Length > 0 => rollout.Message,
        RolloutPhase.Converged when progress.HasRunning || progress.Total == 0 =>
            $"verify: service {service.Name} converged",
        RolloutPhase.Converged => $"verify: service {service.Name} completed",
        RolloutPhase.Waiting or RolloutPhase.Paused or RolloutPhase.RolledBack or RolloutPhase.Ended
            or RolloutPhase.CrashLoop => null,
    };

    public static string Line(SlotProgress slot, int width, LineStyle style)
    {
        var label = style.Bars ? slot.Label.PadRight(width) : slot.Label;
        if (slot.Reason.Length > 0)
            return $"{label}: {Colourize(slot.State, Yellow, style)}: {slot.Reason}";
        return style.Bars ? $"{label}: {PaddedState(slot.State, style)} {Bar(slot.State)}" : $"{label}: {slot.State}";
    }

    private static string PaddedState(string state, LineStyle style) =>
        state is "running" or "complete" ? Colourize(state.PadRight(9), Green, style) : state.PadRight(9);

    private static string Bar(string state)
    {
        var steps = ObservedTask.Rank("running");
        var filled = Math.Clamp(ObservedTask.Rank(state), 0, steps) * BarWidth / steps;
        return $"[{new string('=', filled)}{(filled > 0 ? ">" : " ")}{new string(' ', BarWidth - filled)}]";
    }

    private static string Colourize(string text, string colour, LineStyle style) =>
        style.Colour ? colour + text + Reset : text;

    /// <summary>Escapes everything but this class's own colour codes.</summary>
    public static string Escape(string line, LineStyle style) => style.Colour
        ? string.Concat(OwnCodes().Split(line).Select((part, at) => at % 2 == 0 ? TerminalText.Escape(part) : part))
        : TerminalText.Escape(line);

    /// <summary>Keeps a line from wrapping, which would break the redrawing. Colour codes have no width.</summary>
    public static string Truncate(string line, LineStyle style)
    {
        if (style.Width <= 0)
            return line;
        var shown = 0;
        for (var i = 0; i < line.Length; i++)
        {
            if (line[i] == '\e')
                i = Math.Max(i, line.IndexOf('m', i));
            else if (++shown >= style.Width)
                return line[..i] + "…" + (style.Colour ? Reset : "");
        }
        return line;
    }

    [GeneratedRegex(@"(\e\[(?:32|33|0)m)")]
    private static partial Regex OwnCodes();
}
