using System.Text;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Convergence;

/// <summary>Prints progress. It is redrawn in place on a terminal; elsewhere only changed lines are printed.</summary>
internal sealed class ProgressPrinter(TextWriter output, LineStyle style, bool redraw)
{
    private static readonly TimeSpan FirstSummaryInterval = TimeSpan.FromSeconds(30);

    private readonly TextWriter _raw = EscapingWriter.Bypass(output);
    private IReadOnlyList<string> _last = [];
    private TimeSpan _nextSummaryAt;

    public static ProgressPrinter For(CliContext context)
    {
        var redraw = context.ErrorIsTerminal && !context.IsDumbTerminal;
        return new ProgressPrinter(context.Error, redraw ? OnTerminal(context) : LineStyle.Plain, redraw);
    }

    private static LineStyle OnTerminal(CliContext context)
    {
        var (width, height) = context.TerminalSize();
        return new LineStyle(true, context.ErrorIsColoured, Math.Clamp(height - 4, 1, 20), width);
    }

    public void Show(ServiceSnapshot service, ServiceProgress progress, RolloutState rollout) =>
        Show(ProgressLines.Render(service, progress, rollout, style));

    /// <summary>A log gets a summary at doubling intervals, so that its length hardly depends on the number of tasks,
    /// or on the duration.</summary>
    public void Show(IReadOnlyList<ObservedService> stack, TimeSpan elapsed)
    {
        if (!redraw && elapsed >= _nextSummaryAt && StackLines.Summary(stack) is { } summary)
        {
            output.WriteLine(summary);
            _nextSummaryAt = elapsed + (elapsed > FirstSummaryInterval ? elapsed : FirstSummaryInterval);
        }
        Show(StackLines.Render(stack, style));
    }

    public void Show(IReadOnlyList<string> lines)
    {
        lines = [.. lines.Select(Complete)];
        if (redraw)
            Redraw(lines);
        else
            foreach (var line in lines.Except(_last, StringComparer.Ordinal))
                _raw.WriteLine(line);
        _last = lines;
        output.Flush();
    }

    /// <summary>Prints a line that the next redraw does not overwrite.</summary>
    public void Note(string line)
    {
        Erase();
        output.WriteLine(line);
    }

    /// <summary>Must precede other output, which the next redraw would otherwise overwrite.</summary>
    public void Erase()
    {
        if (redraw)
            Show(Array.Empty<string>());
    }

    /// <summary>Escapes a line, and adds global flags to suggested commands. It then truncates, because a wrapped line
    /// cannot be redrawn.</summary>
    private string Complete(string line)
    {
        var complete = ProgressLines.Escape((output as HintWriter)?.Hints.Apply(line) ?? line, style);
        return complete == line ? line : ProgressLines.Truncate(complete, style);
    }

    /// <summary>Uses a single write to avoid flicker.</summary>
    private void Redraw(IReadOnlyList<string> lines)
    {
        if (lines.SequenceEqual(_last, StringComparer.Ordinal))
            return;
        var text = new StringBuilder();
        if (_last.Count > 0)
            text.Append("\e[").Append(_last.Count).Append('A');
        foreach (var line in lines)
            text.Append("\e[2K").Append(line).Append('\n');
        if (lines.Count < _last.Count)
            text.Append("\e[0J");
        _raw.Write(text.ToString());
    }
}
