using System.Buffers;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Joins a stream's messages into lines, split at 64 KiB. Each has its first message's timestamp.</summary>
internal sealed class LineAssembler(TaskId task)
{
    public const int MaxLineBytes = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _partial = new();
    private EngineLogEntry _first;

    /// <summary>One for each value of <see cref="LogStream"/>.</summary>
    public static LineAssembler[] ForStreams(TaskId task) =>
        [.. Enumerable.Range(0, (int)LogStream.System + 1).Select(_ => new LineAssembler(task))];

    public static async IAsyncEnumerable<LogLine> JoinAsync(TaskId task, IAsyncEnumerable<List<EngineLogEntry>> batches)
    {
        var streams = ForStreams(task);
        await foreach (var messages in batches)
            foreach (var message in messages)
                foreach (var line in streams[(int)message.Stream].Add(message))
                    yield return line;
        foreach (var line in streams.SelectMany(stream => stream.Finish()))
            yield return line;
    }

    public IEnumerable<LogLine> Add(EngineLogEntry message)
    {
        var text = message.Text;
        while (!text.IsEmpty)
        {
            var newline = text.Span.IndexOf((byte)'\n');
            var length = Math.Min(newline < 0 ? text.Length : newline + 1, MaxLineBytes - _partial.WrittenCount);
            var part = text[..length];
            text = text[length..];
            var endsLine = part.Span[^1] == '\n';
            if (endsLine && _partial.WrittenCount == 0)
            {
                yield return Line(message, part);
                continue;
            }
            if (_partial.WrittenCount == 0)
                _first = message;
            _partial.Write(part.Span);
            if (endsLine || _partial.WrittenCount == MaxLineBytes)
                yield return TakePartial();
        }
    }

    /// <summary>Returns the unterminated last line, if any, at the end of the log.</summary>
    public IEnumerable<LogLine> Finish() => _partial.WrittenCount > 0 ? [TakePartial()] : [];

    private LogLine TakePartial()
    {
        var line = Line(_first, _partial.WrittenMemory.ToArray());
        _partial.ResetWrittenCount();
        return line;
    }

    private LogLine Line(EngineLogEntry message, ReadOnlyMemory<byte> text) =>
        new() { TaskId = task, Stream = message.Stream, Timestamp = message.Timestamp, Text = text };
}
