using System.Text;

namespace Orchestrator.Client.Rendering;

/// <summary>The standard output or error of every command, so that no command can forget <see cref="TerminalText"/>.
/// Logs and <c>exec</c> write to streams instead.</summary>
internal sealed class EscapingWriter(TextWriter target, bool isTerminal) : TextWriter
{
    private readonly TextWriter _target = target;
    private readonly bool _isTerminal = isTerminal;

    public override Encoding Encoding => _target.Encoding;

    /// <summary>The same output without escaping, for swarmnet's own control sequences and for data.</summary>
    public static TextWriter Bypass(TextWriter output) => output switch
    {
        EscapingWriter escaping => escaping._target,
        HintWriter hinting => new HintWriter(Bypass(hinting.Target), hinting.Hints),
        _ => output,
    };

    public static bool IsTerminal(TextWriter output) =>
        output is HintWriter hinting ? IsTerminal(hinting.Target) : output is EscapingWriter { _isTerminal: true };

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => _target.Write(TerminalText.Escape(value ?? ""));

    public override void WriteLine(string? value) => _target.WriteLine(TerminalText.Escape(value ?? ""));

    public override void Flush() => _target.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => _target.FlushAsync(cancellationToken);
}
