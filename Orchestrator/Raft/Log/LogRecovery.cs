using Microsoft.Extensions.Logging;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Reads the segments at startup and prepares the last one for appending.</summary>
internal sealed partial class LogRecovery(LogEnv env)
{
    private readonly ILogger _logger = env.Logger;
    private readonly List<ulong> _found = [.. DataFiles.Indexes(env.Directory, DataFiles.SegmentSuffix)];
    private readonly List<Segment> _segments = [];
    private ulong? _termAtSnapshot;

    /// <summary>The segments kept, oldest first.</summary>
    public IReadOnlyList<Segment> Segments => _segments;

    /// <summary>The segment to append to; null when the next entry begins a new one.</summary>
    public SegmentWriter? Active { get; private set; }

    public ulong LastIndex { get; private set; }

    public ulong LastTerm { get; private set; }

    public static LogRecovery Run(LogEnv env, LogStart start, Action<LogEntry> replay)
    {
        var recovery = new LogRecovery(env);
        recovery.DropTornSegment();
        recovery.RequireStart(start.Snapshot);
        foreach (var first in recovery._found)
            recovery.ReadSegment(first, start.Snapshot, replay);
        recovery.RequireEnd(start);
        recovery.AlignWithSnapshot(start.Snapshot);
        env.Disk.FlushDirectory(env.Directory);
        return recovery;
    }

    /// <summary>A crash between the creation of a segment and its first flush leaves a file without records.</summary>
    private void DropTornSegment()
    {
        if (_found.Count == 0)
            return;
        var path = DataFiles.Segment(env.Directory, _found[^1]);
        using (var window = new FileWindow(path))
        {
            if (!SegmentHeader.IsTorn(window))
                return;
        }
        LogEmptySegment(path);
        Delete(_found[^1]);
        _found.RemoveAt(_found.Count - 1);
    }

    private void RequireStart(LogPosition snapshot)
    {
        if (_found is [var first, ..] && first > snapshot.Index + 1)
            throw Corruption.In(env.Directory, snapshot.Index == 0
                ? $"the oldest entry has index {first}, and no snapshot covers the earlier entries"
                : $"the oldest entry has index {first}, and the snapshot ends at {snapshot.Index}");
    }

    private void RequireEnd(LogStart start)
    {
        if (Math.Max(LastIndex, start.Snapshot.Index) < start.MustReach)
            throw Corruption.In(env.Directory,
                $"the snapshot at index {start.MustReach} is damaged, and the log ends at index {LastIndex}");
    }

    private void ReadSegment(ulong first, LogPosition snapshot, Action<LogEntry> replay)
    {
        using var file = SegmentFile.Open(env, first);
        if (_segments.Count > 0 && first != LastIndex + 1)
            throw Corruption.At(file.Window.Path, 0,
                $"the segment begins with index {first}, expected {LastIndex + 1}");
        var isLast = first == _found[^1];
        var scan = new SegmentScan(file, LastTerm);
        var isIntact = scan.Read(isLast, entry =>
        {
            if (entry.Index == snapshot.Index)
                _termAtSnapshot = entry.Term;
            replay(entry);
        });
        _segments.Add(file.Segment);
        LastIndex = scan.NextIndex - 1;
        LastTerm = scan.LastTerm;
        if (isLast)
            RepairTail(file, scan, isIntact);
    }

    /// <summary>Truncates the torn tail, then rewrites and flushes the last batch.</summary>
    /// <remarks>A killed process may have left the batch in the page cache only. After a failed flush, the kernel marks
    /// such pages clean, so a flush alone would do nothing. Rewriting the same bytes is harmless.</remarks>
    private void RepairTail(SegmentFile file, SegmentScan scan, bool isIntact)
    {
        if (!isIntact)
            LogTorn(file.Window.Path, scan.End, file.Window.Length - scan.End, LastIndex);
        Active = SegmentWriter.Reopen(env, file, scan.End);
        var from = scan.LastBatch == file.RecordsOffset ? 0 : scan.LastBatch;
        Active.Rewrite(from, file.Window.Peek(from, scan.End - from));
        Active.Flush();
    }

    /// <summary>Discards a log that does not contain the snapshot's position, and continues after that.</summary>
    /// <remarks>This happens after a crash between installing the leader's snapshot and dropping the log.</remarks>
    private void AlignWithSnapshot(LogPosition snapshot)
    {
        var isSuperseded = LastIndex < snapshot.Index || (_termAtSnapshot ?? snapshot.Term) != snapshot.Term;
        if (isSuperseded)
            DropSegments(snapshot);
        if (isSuperseded || LastIndex == snapshot.Index)
            (LastIndex, LastTerm) = (snapshot.Index, snapshot.Term);
    }

    private void DropSegments(LogPosition snapshot)
    {
        if (_segments.Count > 0)
            LogSuperseded(env.Directory, snapshot.Index, snapshot.Term);
        Active?.Dispose();
        Active = null;
        for (; _segments.Count > 0; _segments.RemoveAt(_segments.Count - 1))
            Delete(_segments[^1].First);
    }

    private void Delete(ulong first)
    {
        env.Disk.Delete(DataFiles.Segment(env.Directory, first));
        env.Disk.FlushDirectory(env.Directory);
    }

    [LoggerMessage(LogLevel.Warning, "Deleted {Path}, which was left by a crash and contains no entries")]
    private partial void LogEmptySegment(string path);

    [LoggerMessage(LogLevel.Warning,
        "{Path}: a crash interrupted a write; dropped {Bytes} unacknowledged bytes from offset {Offset}; the log ends "
        + "at index {LastIndex}")]
    private partial void LogTorn(string path, long offset, long bytes, ulong lastIndex);

    [LoggerMessage(LogLevel.Warning,
        "the Raft log in {Directory} does not contain the snapshot at index {Snapshot} and term {Term}: the log "
        + "restarts after that snapshot")]
    private partial void LogSuperseded(string directory, ulong snapshot, ulong term);
}
