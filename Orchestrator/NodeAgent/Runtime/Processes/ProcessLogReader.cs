using System.Runtime.CompilerServices;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Reads the log of one task while its shim writes and rotates it. Holds one file open while it is enumerated, none
/// after.
/// </summary>
/// <param name="hasEnded">asked before the last look at the files, so that nothing written before the end is
/// missed</param>
internal sealed class ProcessLogReader(TaskDirectory directory, Func<bool> hasEnded, TimeProvider time)
{
    /// <summary>
    /// A follower looks this often. Inotify would cost one of the 128 instances that a user may have for each follower;
    /// a look costs one system call.
    /// </summary>
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(100);

    private static readonly byte[] GapText = [.. "lines are missing: the log was rotated before they were read\n"u8];

    internal async IAsyncEnumerable<LogLine> ReadAsync(LogOptions options,
        [EnumeratorCancellation] CancellationToken ct)
    {
        var task = new TaskId(directory.TaskId);
        var skip = options.Tail < 0 ? 0 : await CountAsync(options, ct) - options.Tail;
        var lines = new LogPieces(first => IsWanted(first, options) && --skip < 0);
        await using var cursor = new LogCursor(directory);
        while (true)
        {
            var ended = !options.Follow || hasEnded();
            while (await cursor.NextAsync(ct) is { } bytes)
                if (ProcessLogLine.Parse(task, bytes.Span) is { } piece && lines.Take(piece) is { } wanted)
                {
                    if (cursor.TakeGap())
                        yield return wanted with { Stream = LogStream.System, Text = GapText };
                    yield return wanted;
                }
            if (ended)
                yield break;
            await Task.Delay(Glance, time, ct);
        }
    }

    /// <summary>
    /// Reading twice costs little, because logs are bounded; keeping the last N lines would cost memory that readers
    /// choose.
    /// </summary>
    private async Task<long> CountAsync(LogOptions options, CancellationToken ct)
    {
        await using var cursor = new LogCursor(directory);
        var count = 0L;
        var lines = new LogPieces(first => IsWanted(first, options) && ++count < 0);
        while (await cursor.NextAsync(ct) is { } bytes)
            if (ProcessLogLine.Parse(default, bytes.Span) is { } piece)
                lines.Take(piece);
        return count;
    }

    private static bool IsWanted(LogLine line, LogOptions options) =>
        !(line.Timestamp < options.Since) && line.Stream switch
        {
            LogStream.Stdout => options.Stdout,
            LogStream.Stderr => options.Stderr,
            LogStream.System => true,
        };
}

/// <summary>Long lines are kept in pieces: all of one go the way of the first, and have its time.</summary>
/// <param name="isWanted">asked for the first piece of each line</param>
internal sealed class LogPieces(Func<LogLine, bool> isWanted)
{
    private readonly LineBegin?[] _open = new LineBegin?[(int)LogStream.System + 1];

    /// <returns>null when its line is not wanted</returns>
    internal LogLine? Take(LogLine piece)
    {
        ref var open = ref _open[(int)piece.Stream];
        var line = open ?? new LineBegin(piece.Timestamp, isWanted(piece));
        open = piece.Text.Span is [.., (byte)'\n'] ? null : line;
        return line.IsWanted ? piece with { Timestamp = line.Begin } : null;
    }

    private readonly record struct LineBegin(DateTimeOffset Begin, bool IsWanted);
}

/// <summary>Walks the lines of the numbered log files; may be asked again after it found no more.</summary>
internal sealed class LogCursor(TaskDirectory directory) : IAsyncDisposable
{
    private byte[] _buffer = new byte[32 << 10];
    private FileStream? _file;
    private int _number;
    private int _begin;
    private int _end;
    private bool _hasLooked;
    private bool _hasGap;

    /// <summary>Whether files were deleted unread since the first look, or since the last call.</summary>
    internal bool TakeGap() => Interlocked.Exchange(ref _hasGap, false);

    /// <returns>the next whole line without its end, valid until the next call; null when there is none yet</returns>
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

            // The next number is created after the last write to this one: seeing it first makes one more look at this
            // file the last.
            if (Following() is not { } next)
            {
                _hasLooked = true;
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

    private int? Following()
    {
        foreach (var number in directory.LogNumbers())
            if (number > _number)
                return number;
        return null;
    }

    private void Open(int number)
    {
        _file?.Dispose();
        _file = null;
        _hasGap |= _hasLooked && number > _number + 1;
        (_begin, _end, _number) = (0, 0, number);
        try
        {
            _file = new FileStream(
                directory.LogFile(number), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0);
            _hasLooked = true;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // Rotated away in this moment: the next one exists.
            _hasGap |= _hasLooked;
        }
    }
}
