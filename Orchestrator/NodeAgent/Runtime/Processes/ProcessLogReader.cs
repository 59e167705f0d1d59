using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Reads a task's log while its shim writes and rotates it. Holds one file open during enumeration.</summary>
/// <param name="hasEnded">checked before the final read, so that no output written before the exit is missed</param>
internal sealed class ProcessLogReader(TaskDirectory directory, Func<bool> hasEnded, TimeProvider time)
{
    /// <summary>With <c>--follow</c>. Polling is cheap, and inotify allows only 128 instances per user.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(3);

    private static readonly byte[] GapText = [.. "lines are missing: the log was rotated before they were read\n"u8];

    /// <summary>If set, a quiet log is polled less and less often, until this signal ends the wait.</summary>
    internal Signal? Changed { get; init; }

    internal async IAsyncEnumerable<LogLine> ReadAsync(LogOptions options,
        [EnumeratorCancellation] CancellationToken ct)
    {
        var task = new TaskId(directory.TaskId);
        await using var cursor = new LogCursor(directory);
        if (Changed is not null && options.Since is null)
            cursor.ExpectFirstFile();
        var count = options.Tail < 0 ? 0 : await CountAsync(cursor, options, ct);
        var lines = new LineFilter(options, skip: options.Tail < 0 ? 0 : count - options.Tail);
        var interval = PollInterval;
        while (true)
        {
            var ended = !options.Follow || hasEnded();
            while (await cursor.NextAsync(ct) is { } bytes)
            {
                interval = PollInterval;
                if (ProcessLogLine.Parse(task, bytes.Span) is not { } part || lines.Apply(part) is not { } match)
                    continue;
                if (options is { Tail: >= 0, Follow: false } && lines.MatchCount > count)
                    yield break; // it was written after the lines were counted
                if (cursor.TakeGap())
                    yield return match with { Stream = LogStream.System, Text = GapText };
                yield return match;
            }
            if (ended)
                yield break;
            await (Changed?.WaitAsync(interval, ct) ?? Task.Delay(PollInterval, time, ct));
            interval = interval * 2 < MaxPollInterval ? interval * 2 : MaxPollInterval;
        }
    }

    /// <summary>Rewinds the cursor afterwards, to the same files even if they are rotated away meanwhile.</summary>
    /// <remarks>Logs are bounded, so reading twice is cheap. A buffer would let clients control memory use.</remarks>
    private static async Task<long> CountAsync(LogCursor cursor, LogOptions options, CancellationToken ct)
    {
        var lines = new LineFilter(options, skip: long.MaxValue);
        cursor.Mark();
        while (await cursor.NextAsync(ct) is { } bytes)
            if (ProcessLogLine.Parse(default, bytes.Span) is { } part)
                lines.Apply(part);
        cursor.Rewind();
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
    /// <summary>Small until a read fills it, because each running task has a cursor, and most are quiet.</summary>
    private byte[] _buffer = new byte[2 << 10];

    /// <summary>The files since <see cref="Mark"/>, which are read again before any other.</summary>
    private readonly Queue<(int Number, FileStream Content)> _kept = [];

    private bool _isMarked;
    private FileStream? _file;
    private int _number;
    private int _begin;
    private int _end;
    private bool _hasGap;

    /// <summary>A file was opened, or none existed. Files that were deleted before that are not a gap.</summary>
    private bool _hasStarted;

    /// <summary>Whether files were deleted unread since the first read, or since the previous call.</summary>
    internal bool TakeGap() => Interlocked.Exchange(ref _hasGap, false);

    /// <summary>Makes a rotation before the first read a gap too.</summary>
    internal void ExpectFirstFile() => _hasStarted = true;

    /// <summary>Keeps the files open from now on. Call it before the first read.</summary>
    internal void Mark() => _isMarked = true;

    /// <summary>Returns to the first line.</summary>
    internal void Rewind() => (_file, _number, _begin, _end, _isMarked, _hasGap) = (null, 0, 0, 0, false, false);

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

            if (!_isMarked && _kept.TryDequeue(out var kept))
            {
                _file?.Dispose();
                _hasGap |= _number > 0 && kept.Number > _number + 1;
                (_file, _number, _begin, _end) = (kept.Content, kept.Number, 0, 0);
                _file.Position = 0;
                continue;
            }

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

    public async ValueTask DisposeAsync()
    {
        foreach (var file in _kept.Select(kept => kept.Content).Append(_file).OfType<FileStream>())
            await file.DisposeAsync();
    }

    private async Task<bool> FillAsync(CancellationToken ct)
    {
        if (_file is null)
            return false;
        var wasFull = _end == _buffer.Length;
        _buffer.AsSpan(_begin, _end - _begin).CopyTo(_buffer);
        (_begin, _end) = (0, _end - _begin);
        if (_end == _buffer.Length || (wasFull && _buffer.Length < 32 << 10))
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        var count = await _file.ReadAsync(_buffer.AsMemory(_end), ct);
        _end += count;
        return count > 0;
    }

    private void Open(int number)
    {
        if (!_isMarked)
            _file?.Dispose();
        _file = null;
        _hasGap |= _hasStarted && number > _number + 1;
        (_begin, _end, _number) = (0, 0, number);
        try
        {
            _file = new FileStream(
                directory.LogFile(number), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0);
            if (_isMarked)
                _kept.Enqueue((number, _file));
            _hasStarted = true;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // The file was just deleted by rotation, so a later one exists.
            _hasGap |= _hasStarted;
        }
    }
}
