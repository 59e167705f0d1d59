using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Stacks.Builds;

/// <summary>The standard error of concurrent builds. A terminal also gets a transient status line. Thread-safe.
/// </summary>
internal sealed class BuildConsole(CliContext context, bool isQuiet)
{
    private readonly Lock _lock = new();
    private readonly ProgressPrinter _printer = ProgressPrinter.For(context);
    private readonly bool _hasStatus = !isQuiet && context is { ErrorIsTerminal: true, IsDumbTerminal: false };

    public void WriteLine(string line)
    {
        lock (_lock)
            _printer.Note(line);
    }

    /// <summary>Like any log, a builder's output passes unchanged.</summary>
    public void WriteLog(string line)
    {
        lock (_lock)
        {
            _printer.Erase();
            EscapingWriter.Bypass(context.Error).WriteLine(line);
        }
    }

    public void ShowStatus(string line)
    {
        if (!_hasStatus)
            return;
        // A line that wraps cannot be erased. Other characters may move the cursor, or take two columns.
        var text = string.Concat(line.Where(c => c is >= ' ' and <= '~'));
        lock (_lock)
            _printer.Show([TextFormat.Truncate(text, Math.Max(context.TerminalSize().Width - 1, 2))]);
    }

    public void EraseStatus()
    {
        lock (_lock)
            _printer.Erase();
    }
}
