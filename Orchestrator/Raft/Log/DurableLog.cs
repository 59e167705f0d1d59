using System.Numerics;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The write-ahead log: entries in segment files, appended and flushed in batches.</summary>
/// <remarks>
/// Not thread-safe; the calls block. Recovery relies on each batch being flushed before the next is written. After
/// the first exception, the state on disk is unknown and all calls fail.
/// </remarks>
public sealed class DurableLog : IDisposable
{
    private const int MaxRetainedBufferBytes = 4 * 1024 * 1024;

    private readonly LogEnv _env;
    private readonly List<Segment> _segments;
    private byte[] _buffer = [];
    private SegmentWriter? _active;
    private bool _failed;

    private DurableLog(LogEnv env, LogRecovery recovered)
    {
        _env = env;
        _segments = [.. recovered.Segments];
        _active = recovered.Active;
        LastIndex = recovered.LastIndex;
        LastTerm = recovered.LastTerm;
    }

    /// <summary>Index of the oldest entry kept; one more than <see cref="LastIndex"/> when there is none.</summary>
    public ulong FirstIndex => _segments is [var first, ..] ? first.First : LastIndex + 1;

    public ulong LastIndex { get; private set; }

    /// <summary>0 if unknown: before the first entry, or after the whole log was truncated.</summary>
    public ulong LastTerm { get; private set; }

    /// <summary>The IDs of the segments' encryption keys.</summary>
    public IEnumerable<ulong> KeyIds => _segments.Select(segment => segment.KeyId);

    /// <summary>Verifies the log, truncates a torn tail, and ensures that every replayed entry is durable.</summary>
    /// <param name="start">the snapshot that the state starts from</param>
    /// <param name="replay">gets every entry in the files in order, including those that the snapshot covers; only
    /// those from <see cref="FirstIndex"/> to <see cref="LastIndex"/> remain valid afterwards</param>
    internal static DurableLog Open(LogEnv env, LogStart start, Action<LogEntry> replay) =>
        new(env, LogRecovery.Run(env, start, replay));

    /// <summary>Returns when all entries are durable. Existing entries from the first index on are replaced.</summary>
    /// <remarks>After a crash, the log is unchanged, truncated at or after that index, or has new entries.</remarks>
    /// <param name="entries">non-empty, with no gap after the log or between them, and non-decreasing terms</param>
    /// <exception cref="LogException">nothing may be acknowledged, now or later</exception>
    internal void Append(ImmutableArray<LogEntry> entries) => Guarded(() =>
    {
        if (entries[0].Index <= LastIndex)
            TruncateFrom(entries[0].Index);
        if (_active is null || _active.End >= _env.SegmentBytes || _active.Segment.KeyId != _env.Keys.Active.Id)
            BeginSegment();
        _active!.Append(Encode(entries));
        if (_buffer.Length > MaxRetainedBufferBytes)
            _buffer = [];
    });

    /// <summary>Deletes segments with no entry above the index. A durable snapshot must cover the index.</summary>
    public void RemoveThrough(ulong index) => Guarded(() =>
    {
        while (_segments is [_, var second, ..] && second.First - 1 <= index)
            Delete(0); // oldest first, so that a crash leaves no gap
    });

    /// <summary>Deletes all segments. The log continues after a durable snapshot that it does not contain.</summary>
    public void StartAfterSnapshot(LogPosition snapshot) => Guarded(() =>
    {
        CloseActive();
        while (_segments.Count > 0)
            Delete(_segments.Count - 1);
        LastIndex = snapshot.Index;
        LastTerm = snapshot.Term;
    });

    public void Dispose() => CloseActive();

    /// <summary>Deletes the entries from the index on. It must not precede the oldest retained entry.</summary>
    private void TruncateFrom(ulong index)
    {
        Invariant.Require(index >= FirstIndex, "the log is never cut where it is not kept any more");
        CloseActive();
        while (_segments is [.., var newest] && newest.First >= index)
            Delete(_segments.Count - 1);
        LastIndex = index - 1;
        LastTerm = 0;
        if (_segments.Count == 0)
            return;
        using var file = SegmentFile.Open(_env, _segments[^1].First);
        var scan = new SegmentScan(file, lastTerm: 0);
        scan.ReadThrough(LastIndex);
        LastTerm = scan.LastTerm;
        _active = SegmentWriter.Reopen(_env, file, scan.End);
        _active.Flush();
    }

    private ReadOnlySpan<byte> Encode(ImmutableArray<LogEntry> entries)
    {
        var size = 0;
        foreach (var entry in entries)
            size = checked(size + RecordFormat.Size(entry));
        if (_buffer.Length < size)
            _buffer = new byte[Math.Min(BitOperations.RoundUpToPowerOf2((uint)size), (uint)Array.MaxLength)];
        var target = _buffer.AsSpan(0, size);
        foreach (var entry in entries)
        {
            Invariant.Require(entry.Index == LastIndex + 1, "entries are appended without gaps");
            Invariant.Require(entry.Term >= LastTerm, "terms never fall");
            LastIndex = entry.Index;
            LastTerm = entry.Term;
            _active!.Encode(target[..RecordFormat.Size(entry)], entry);
            target = target[RecordFormat.Size(entry)..];
        }
        return _buffer.AsSpan(0, size);
    }

    private void BeginSegment()
    {
        var first = LastIndex + 1;
        _active?.Trim();
        CloseActive();
        if (_segments is [.., var newest] && newest.First == first)
            Delete(_segments.Count - 1); // it is empty and cannot be appended to
        _active = SegmentWriter.Create(_env, first);
        _segments.Add(_active.Segment);
    }

    /// <summary>Flushed one by one: after a power cut no segment may be missing between two others.</summary>
    private void Delete(int position)
    {
        _env.Disk.Delete(DataFiles.Segment(_env.Directory, _segments[position].First));
        _env.Disk.FlushDirectory(_env.Directory);
        _segments.RemoveAt(position);
    }

    private void CloseActive()
    {
        _active?.Dispose();
        _active = null;
    }

    /// <summary>Runs a write. If it throws, the log rejects all further writes.</summary>
    private void Guarded(Action work)
    {
        Invariant.Require(!_failed, "the log has failed before and takes nothing more");
        _failed = true;
        work();
        _failed = false;
    }
}
