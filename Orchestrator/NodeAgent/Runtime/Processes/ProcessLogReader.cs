using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reads a task's log while its shim writes and rotates it. Holds one file open during enumeration.</summary>
/// <param name="hasEnded">checked before the final read, so that no output written before the exit is missed</param>
internal sealed class ProcessLogReader(TaskDirectory directory, Func<bool> hasEnded, TimeProvider time)
{
    /// <summary>With <c>--follow</c>. Polling is cheap, and inotify allows only 128 instances per user.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly byte[] GapText = [.. "lines are missing: the log was rotated before they were read\n"u8];

    internal async IAsyncEnumerable<LogLine> ReadAsync(LogOptions options,
        [EnumeratorCancellation] CancellationToken ct)
    {
        var task = new TaskId(directory.TaskId);
        var skip = options.Tail < 0 ? 0 : await CountAsync(options, ct) - options.Tail;
        var lines = new LineFilter(options, skip);
        await using var cursor = new LogCursor(directory);
        while (true)
        {
            var ended = !options.Follow || hasEnded();
            while (await cursor.NextAsync(ct) is { } bytes)
                if (ProcessLogLine.Parse(task, bytes.Span) is { } part && lines.Apply(part) is { } match)
                {
                    if (cursor.TakeGap())
                        yield return match with { Stream = LogStream.System, Text = GapText };
                    yield return match;
                }
            if (ended)
                yield break;
            await Task.Delay(PollInterval, time, ct);
        }
    }

    /// <remarks>Logs are bounded, so reading twice is cheap. A buffer would let clients control memory use.</remarks>
    private async Task<long> CountAsync(LogOptions options, CancellationToken ct)
    {
        await using var cursor = new LogCursor(directory);
        var lines = new LineFilter(options, skip: long.MaxValue);
        while (await cursor.NextAsync(ct) is { } bytes)
            if (ProcessLogLine.Parse(default, bytes.Span) is { } part)
                lines.Apply(part);
        return lines.MatchCount;
    }
}

/// <summary>Long lines are stored in parts. All parts share the first one's filter result and timestamp.</summary>
/// <param name="skip">how many of the matching lines to drop, for <c>--tail</c></param>
internal sealed class LineFilter(LogOptions options, long skip)
{
    private readonly LineStart?[] _open = new LineStart?[(int)LogStream.System + 1];

    /// <summary>The lines so far that match the options, including the skipped ones.</summary>
    internal long MatchCount { get; private set; }

    /// <returns>null if the part's line is filtered out</returns>
    internal LogLine? Apply(LogLine part)
    {
        ref var open = ref _open[(int)part.Stream];
        var line = open ?? BeginLine(part);
        open = part.Text.Span is [.., (byte)'\n'] ? null : line;
        return line.IsKept ? part with { Timestamp = line.Timestamp } : null;
    }

    private LineStart BeginLine(LogLine first)
    {
        if (!Matches(first))
            return new LineStart(first.Timestamp, IsKept: false);
        MatchCount++;
        return new LineStart(first.Timestamp, IsKept: MatchCount > skip);
    }

    private bool Matches(LogLine line) =>
        !(line.Timestamp < options.Since) && line.Stream switch
        {
            LogStream.Stdout => options.Stdout,
            LogStream.Stderr => options.Stderr,
            LogStream.System => true,
        };

    private readonly record struct LineStart(DateTimeOffset Timestamp, bool IsKept);
}

/// <summary>Iterates over the lines of the numbered log files. Can be polled again after reaching the end.</summary>
internal sealed class LogCursor(TaskDirectory directory) : IAsyncDisposable
{
    private byte[] _buffer = new byte[32 << 10];
    private FileStream? _file;
    private int _number;
    private int _begin;
    private int _end;
    private bool _hasGap;

    /// <summary>A file was opened, or none existed. Files that were deleted before that are not a gap.</summary>
    private bool _hasStarted;

    /// <summary>Whether files were deleted unread since the first read, or since the previous call.</summary>
    internal bool TakeGap() => Interlocked.Exchange(ref _hasGap, false);

    /// <returns>the next line without its newline, valid until the next call; null if there is none yet</returns>
    internal async Task<ReadOnlyMemory<byte>?> NextAsync(CancellationToken ct)
    {
        while (true)
        {
            var length = _buffer.AsSpan(_begin, _end - _begin).IndexOf((byte)'\n');
            if (length >= 0)
            {
                var line = _buffer.AsMemory(_begin, length);
                _begin += length + 1;
                return line;
            }
            if (await FillAsync(ct))
                continue;

            // The next file is created after the last write to this one. Once it exists, one more read of this file
            // gets all remaining data.
            var next = directory.LogNumbers().Find(number => number > _number);
            if (next == 0) // no later file yet
            {
                _hasStarted = true;
                return null;
            }
            if (_file is null || !await FillAsync(ct))
                Open(next);
        }
    }

    public ValueTask DisposeAsync() => _file?.DisposeAsync() ?? default;

    private async Task<bool> FillAsync(CancellationToken ct)
    {
        if (_file is null)
            return false;
        _buffer.AsSpan(_begin, _end - _begin).CopyTo(_buffer);
        (_begin, _end) = (0, _end - _begin);
        if (_end == _buffer.Length)
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        var count = await _file.ReadAsync(_buffer.AsMemory(_end), ct);
        _end += count;
        return count > 0;
    }

    private void Open(int number)
    {
        _file?.Dispose();
        _file = null;
        _hasGap |= _hasStarted && number > _number + 1;
        (_begin, _end, _number) = (0, 0, number);
        try
        {
            _file = new FileStream(
                directory.LogFile(number), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0);
            _hasStarted = true;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // The file was just deleted by rotation, so a later one exists.
            _hasGap |= _hasStarted;
        }
    }
}
