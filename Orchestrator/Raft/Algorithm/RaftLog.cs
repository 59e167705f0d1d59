using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>
/// The in-memory log after its compaction point (the base), and how much of it is durable.
/// Invariants: base ≤ durable ≤ submitted (to a flush) ≤ last.
/// </summary>
internal sealed class RaftLog
{
    /// <summary>The bytes counted for an entry in addition to its payload, so that empty ones are limited.</summary>
    private const int EntryOverhead = 64;

    private readonly List<LogEntry> _entries = [];

    private ulong _submitted;

    /// <summary>The last index of the in-flight flush. Truncation lowers it, as other entries may follow.</summary>
    private ulong _inFlight;

    /// <summary>Caches the last <see cref="Slice"/>, so that peers at the same index share one array.</summary>
    private ((ulong, ulong, int, int) Query, ImmutableArray<LogEntry> Entries) _recent = (default, []);

    /// <param name="snapshot">the last entry included in the restored state</param>
    /// <param name="entries">durable and contiguous, starting no later than the snapshot's index plus one</param>
    public RaftLog(LogPosition snapshot, ImmutableArray<LogEntry> entries)
    {
        Base = snapshot;
        foreach (var entry in entries)
        {
            if (entry.Index == entries[0].Index && entry.Index <= snapshot.Index)
                Base = entry.Position;
            else
                Append(entry);
        }
        Invariant.Require(Last.Index >= snapshot.Index && Contains(snapshot), "the log joins the snapshot");
        Durable = _submitted = _inFlight = Last.Index;
    }

    /// <summary>The last compacted entry. Only its term is kept.</summary>
    public LogPosition Base { get; private set; }

    public LogPosition Last => _entries.Count == 0 ? Base : _entries[^1].Position;

    public ulong Durable { get; private set; }

    public bool HasUnflushed => _submitted < Last.Index;

    /// <summary>Bytes of an entry as the limits count them.</summary>
    public static int SizeOf(int payload) => payload + EntryOverhead;

    /// <returns>null if the entry is compacted or does not exist yet</returns>
    public ulong? TermAt(ulong index)
    {
        if (index == Base.Index)
            return Base.Term;
        return index < Base.Index || index > Last.Index ? null : At(index).Term;
    }

    public bool Contains(LogPosition position) => TermAt(position.Index) == position.Term;

    /// <param name="index">the index of a retained entry, or of the base</param>
    public LogPosition PositionAt(ulong index) =>
        new(index, TermAt(index) ?? throw new InvariantException($"entry {index} is not kept"));

    public LogEntry At(ulong index) => _entries[OffsetOf(index)];

    public void Append(LogEntry entry)
    {
        Invariant.Require(entry.Index == Last.Index + 1, "the log has no gaps");
        Invariant.Require(entry.Term >= Last.Term, "terms never fall within the log");
        _entries.Add(entry);
    }

    /// <summary>Truncates from <paramref name="index"/> on, after a conflict with a new leader.</summary>
    public void Truncate(ulong index)
    {
        Invariant.Require(index > Base.Index, "what is dropped was committed and cannot be cut");
        var keep = OffsetOf(index);
        _entries.RemoveRange(keep, _entries.Count - keep);
        _recent = (default, []);
        Durable = Math.Min(Durable, index - 1);
        _submitted = Math.Min(_submitted, index - 1);
        _inFlight = Math.Min(_inFlight, index - 1);
    }

    public ImmutableArray<LogEntry> TakeUnflushed()
    {
        var first = _submitted + 1;
        _submitted = _inFlight = Last.Index;
        return Copy(first, (int)(_submitted + 1 - first));
    }

    public void FlushDone() => Durable = Math.Max(Durable, _inFlight);

    /// <summary>Resets the log after a snapshot was installed.</summary>
    public void StartAt(LogPosition snapshot)
    {
        _entries.Clear();
        _recent = (default, []);
        Base = snapshot;
        Durable = _submitted = _inFlight = snapshot.Index;
    }

    public void DropBelow(ulong index)
    {
        if (index <= Base.Index + 1)
            return;
        Invariant.Require(index <= Durable + 1, "only what is durable is dropped");
        var position = PositionAt(index - 1);
        _entries.RemoveRange(0, (int)(position.Index - Base.Index));
        Base = position;
    }

    /// <summary>Entries from an index on, until one of the limits is reached; at least one when there is one.</summary>
    /// <param name="limit">the last index that may be included</param>
    public ImmutableArray<LogEntry> Slice(ulong from, ulong limit, int maxBytes, int maxEntries)
    {
        var query = (from, limit, maxBytes, maxEntries);
        if (_recent.Query == query)
            return _recent.Entries;
        var count = 0;
        for (long bytes = 0; from + (ulong)count <= limit && count < maxEntries && bytes < maxBytes; count++)
            bytes += SizeOf(At(from + (ulong)count).Payload.Length);
        _recent = (query, Copy(from, count));
        return _recent.Entries;
    }

    /// <summary>Bytes of the entries after <paramref name="from"/>, up to <paramref name="to"/>.</summary>
    public long SizeBetween(ulong from, ulong to)
    {
        long bytes = 0;
        for (var index = from + 1; index <= to; index++)
            bytes += SizeOf(At(index).Payload.Length);
        return bytes;
    }

    /// <summary>Finds the last entry with at most this index and term: two conflicting logs may match there.</summary>
    /// <returns>its index; the base index minus one if it has been compacted</returns>
    public ulong FindConflict(LogPosition position)
    {
        var low = Base.Index;
        var high = Math.Min(position.Index, Last.Index);
        if (high < low || Base.Term > position.Term)
            return low == 0 ? 0 : low - 1;
        while (low < high)
        {
            var middle = high - ((high - low) / 2);
            if (PositionAt(middle).Term <= position.Term)
                low = middle;
            else
                high = middle - 1;
        }
        return low;
    }

    private ImmutableArray<LogEntry> Copy(ulong first, int count) => count == 0
        ? []
        : ImmutableCollectionsMarshal.AsImmutableArray(
            CollectionsMarshal.AsSpan(_entries).Slice(OffsetOf(first), count).ToArray());

    private int OffsetOf(ulong index) => checked((int)(index - Base.Index - 1));
}
