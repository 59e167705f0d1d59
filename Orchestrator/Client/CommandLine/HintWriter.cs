using System.Text;

namespace Orchestrator.Client.CommandLine;

/// <summary>Adds global flags to suggested commands. It does not buffer, so write each command in one piece.</summary>
internal sealed class HintWriter(TextWriter target, CommandHints hints) : TextWriter
{
    public CommandHints Hints => hints;

    public TextWriter Target => target;

    public override Encoding Encoding => target.Encoding;

    public override void Write(char value) => target.Write(value);

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => target.Write(hints.Apply(value ?? ""));

    public override void WriteLine(string? value) => target.WriteLine(hints.Apply(value ?? ""));

    public override void Flush() => target.Flush();
}
