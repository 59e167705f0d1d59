using System.Runtime.CompilerServices;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Reassembles lines of up to 1 MiB, which agents send in pieces, interleaved with other tasks'.</summary>
internal sealed class LongLines
{
    private const int MaxLineBytes = 1 << 20;

    /// <summary>A shorter piece without a newline is the task's last output.</summary>
    private const int PieceBytes = 64 * 1024;

    /// <summary>For all unfinished lines together: thousands of tasks may write such lines at once.</summary>
    private const long MaxOpenBytes = 32 << 20;

    private readonly Dictionary<Source, OpenLine> _open = [];
    private long _openBytes;

    public static async IAsyncEnumerable<LogLine> JoinAsync(
        IAsyncEnumerable<LogLine> pieces, [EnumeratorCancellation] CancellationToken ct)
    {
        var lines = new LongLines();
        await foreach (var piece in pieces.WithCancellation(ct))
            if (lines.Add(piece) is { } line)
                yield return line;
        foreach (var unfinished in lines._open.Values)
            yield return unfinished.ToLine();
    }

    /// <returns>null while the line is incomplete</returns>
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
        if (!ends && open.Text.Length < MaxLineBytes && _openBytes < MaxOpenBytes)
            return null;
        _openBytes -= open.Text.Length;
        _open.Remove(key);
        return ends ? open.ToLine() : Split(key, open);
    }

    /// <summary>Splits an overlong line at a character boundary. The rest starts a new line.</summary>
    private LogLine Split(Source key, OpenLine open)
    {
        var line = open.ToLine();
        var length = CompleteLength(line.Text.Span);
        var next = new OpenLine(line);
        next.Text.Write(line.Text.Span[length..]);
        _openBytes += next.Text.Length;
        _open.Add(key, next);
        return line with { Text = line.Text[..length] };
    }

    /// <summary>The length without a trailing incomplete UTF-8 sequence.</summary>
    private static int CompleteLength(ReadOnlySpan<byte> text)
    {
        for (var fromEnd = 1; fromEnd <= Math.Min(4, text.Length); fromEnd++)
        {
            var lead = text[^fromEnd];
            if (lead is >= 0x80 and < 0xC0)
                continue; // continuation byte
            var length = lead switch { < 0x80 => 1, < 0xE0 => 2, < 0xF0 => 3, _ => 4 };
            return length > fromEnd ? text.Length - fromEnd : text.Length;
        }
        return text.Length; // not UTF-8
    }

    private readonly record struct Source(TaskId Task, string Container, LogStream Stream);

    private sealed class OpenLine(LogLine first)
    {
        public MemoryStream Text { get; } = new();

        public LogLine ToLine() => first with { Text = Text.GetBuffer().AsMemory(0, (int)Text.Length) };
    }
}
