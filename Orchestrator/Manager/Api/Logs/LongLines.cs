using System.Runtime.CompilerServices;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>
/// Agents send long lines in pieces, and those of several tasks come mixed: here they are whole again, up to 1 MiB.
/// </summary>
internal sealed class LongLines
{
    private const int LongestLine = 1 << 20;

    /// <summary>A piece without a line end that is shorter is the last one of its task.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>For all unfinished lines together: thousands of tasks may write such lines at once.</summary>
    private const long MostOpenBytes = 32 << 20;

    private readonly Dictionary<Source, OpenLine> _open = [];
    private long _openBytes;

    public static async IAsyncEnumerable<LogLine> JoinAsync(
        IAsyncEnumerable<LogLine> pieces, [EnumeratorCancellation] CancellationToken ct)
    {
        var lines = new LongLines();
        await foreach (var piece in pieces.WithCancellation(ct))
            if (lines.Add(piece) is { } line)
                yield return line;
        foreach (var rest in lines._open.Values)
            yield return rest.ToLine();
    }

    /// <returns>null while the line is not whole</returns>
    private LogLine? Add(LogLine piece)
    {
        var key = new Source(piece.TaskId, piece.Container, piece.Stream);
        var ends = piece.Text.Span is [.., (byte)'\n'] || piece.Text.Length < PieceBytes;
        if (!_open.TryGetValue(key, out var open))
        {
            if (ends)
                return piece;
            _open.Add(key, open = new OpenLine(piece));
        }
        open.Text.Write(piece.Text.Span);
        _openBytes += piece.Text.Length;
        if (!ends && open.Text.Length < LongestLine && _openBytes < MostOpenBytes)
            return null;
        _openBytes -= open.Text.Length;
        _open.Remove(key);
        return ends ? open.ToLine() : Cut(key, open);
    }

    /// <summary>It is too long: what follows is another line, and begins with a whole character.</summary>
    private LogLine Cut(Source key, OpenLine open)
    {
        var line = open.ToLine();
        var length = WholeCharacters(line.Text.Span);
        var next = new OpenLine(line);
        next.Text.Write(line.Text.Span[length..]);
        _openBytes += next.Text.Length;
        _open.Add(key, next);
        return line with { Text = line.Text[..length] };
    }

    /// <summary>Without a character of UTF-8 that has begun and not ended.</summary>
    private static int WholeCharacters(ReadOnlySpan<byte> text)
    {
        for (var behind = 1; behind <= Math.Min(4, text.Length); behind++)
        {
            var lead = text[^behind];
            if (lead is >= 0x80 and < 0xC0)
                continue; // inside a character
            var length = lead switch { < 0x80 => 1, < 0xE0 => 2, < 0xF0 => 3, _ => 4 };
            return length > behind ? text.Length - behind : text.Length;
        }
        return text.Length; // no UTF-8 at all
    }

    private readonly record struct Source(TaskId Task, string Container, LogStream Stream);

    private sealed class OpenLine(LogLine first)
    {
        public MemoryStream Text { get; } = new();

        public LogLine ToLine() => first with { Text = Text.GetBuffer().AsMemory(0, (int)Text.Length) };
    }
}
