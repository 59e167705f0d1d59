using System.Runtime.CompilerServices;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Reassembles log lines of up to 1 MiB. Agents send them in chunks, interleaved across tasks.</summary>
internal sealed class LongLines
{
    private const int MaxLineBytes = 1 << 20;

    /// <summary>The size of a full chunk. A shorter chunk without a newline is the task's last output.</summary>
    private const int ChunkBytes = 64 * 1024;

    /// <summary>The limit for all partial lines together: thousands of tasks may write long lines at once.</summary>
    private const long MaxBufferedBytes = 32 << 20;

    private readonly Dictionary<Source, PartialLine> _partialLines = [];
    private long _bufferedBytes;

    public static async IAsyncEnumerable<LogLine> JoinAsync(
        IAsyncEnumerable<LogLine> chunks, [EnumeratorCancellation] CancellationToken ct)
    {
        var lines = new LongLines();
        await foreach (var chunk in chunks.WithCancellation(ct))
            if (lines.Add(chunk) is { } line)
                yield return line;
        foreach (var unfinished in lines._partialLines.Values)
            yield return unfinished.ToLine();
    }

    /// <returns>null while the line is incomplete</returns>
    private LogLine? Add(LogLine chunk)
    {
        var key = new Source(chunk.TaskId, chunk.Container, chunk.Stream);
        var endsLine = chunk.Text.Span is [.., (byte)'\n'] || chunk.Text.Length < ChunkBytes;
        if (!_partialLines.TryGetValue(key, out var buffered))
        {
            if (endsLine)
                return chunk;
            _partialLines.Add(key, buffered = new PartialLine(chunk));
        }
        buffered.Text.Write(chunk.Text.Span);
        _bufferedBytes += chunk.Text.Length;
        if (!endsLine && buffered.Text.Length < MaxLineBytes && _bufferedBytes < MaxBufferedBytes)
            return null;
        _bufferedBytes -= buffered.Text.Length;
        _partialLines.Remove(key);
        return endsLine ? buffered.ToLine() : Split(key, buffered);
    }

    /// <summary>Splits an overlong line at a character boundary. The rest starts a new line.</summary>
    private LogLine Split(Source key, PartialLine buffered)
    {
        var line = buffered.ToLine();
        var length = CompleteLength(line.Text.Span);
        var next = new PartialLine(line);
        next.Text.Write(line.Text.Span[length..]);
        _bufferedBytes += next.Text.Length;
        _partialLines.Add(key, next);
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

    private sealed class PartialLine(LogLine first)
    {
        public MemoryStream Text { get; } = new();

        public LogLine ToLine() => first with { Text = Text.GetBuffer().AsMemory(0, (int)Text.Length) };
    }
}
