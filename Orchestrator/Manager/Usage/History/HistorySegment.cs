using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>
/// An append-only file with the frames (rows of one time step) of one tier (resolution) for a fixed period, in any
/// order. It allows one writer and many readers. It is never flushed: checksums turn damaged data into gaps.
/// </summary>
internal sealed class HistorySegment : IDisposable
{
    /// <summary>The rows that one read of a search covers.</summary>
    private const int Window = 64;

    private const int RowCountBits = 20;

    private readonly SafeFileHandle _file;
    private readonly HistoryTier _tier;

    /// <summary>Per step: the first row's offset and the row count, packed into one atomic value, or 0.</summary>
    private readonly long[] _frames;

    private long _length;

    private HistorySegment(string path, HistoryTier tier, long start)
    {
        (FilePath, _tier, Start) = (path, tier, start);
        _frames = new long[tier.SegmentSpan / tier.Step];
        _file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
    }

    public string FilePath { get; }

    public long Start { get; }

    public IEnumerable<long> FrameStarts =>
        Enumerable.Range(0, _frames.Length).Select(slot => Start + (slot * _tier.Step)).Where(Has);

    /// <summary>Opens or creates the file, and truncates it after its last complete frame.</summary>
    public static HistorySegment Open(string path, HistoryTier tier, long start)
    {
        var segment = new HistorySegment(path, tier, start);
        try
        {
            segment.Scan();
            return segment;
        }
        catch
        {
            segment.Dispose();
            throw;
        }
    }

    public bool Has(long start) => Locate(start).Rows > 0;

    /// <remarks>After a failure, the next frame overwrites what was written of this one.</remarks>
    public void Append(long start, ReadOnlySpan<HistoryRow> rows)
    {
        var header = HistoryFrameHeader.Of(_tier, start, rows.Length);
        RandomAccess.Write(_file, header.ToBytes(), _length);
        RandomAccess.Write(_file, MemoryMarshal.AsBytes(rows), _length + HistoryFrameHeader.Size);
        Register(header);
    }

    /// <summary>Replaces the content of the list with the frame's rows, damaged ones included.</summary>
    public void Read(long start, List<HistoryRow> rows)
    {
        var (offset, count) = Locate(start);
        CollectionsMarshal.SetCount(rows, count);
        var bytes = MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(rows));
        CollectionsMarshal.SetCount(rows, RandomAccess.Read(_file, bytes, offset) / HistoryRow.Size);
    }

    /// <summary>A binary search that usually takes one read, because adjacent frames have similar keys.</summary>
    /// <param name="position">where the search begins; receives where it ended</param>
    public HistoryRow? Find(long start, ulong key, ref int position)
    {
        var (offset, high) = Locate(start);
        Span<HistoryRow> buffer = stackalloc HistoryRow[Window];
        for (var low = 0; low < high; position = (low + high) / 2)
        {
            var first = Math.Max(low, Math.Min(position - (Window / 2), high - Window));
            var rows = buffer[..Math.Min(Window, high - first)];
            var bytes = MemoryMarshal.AsBytes(rows);
            if (RandomAccess.Read(_file, bytes, offset + (first * HistoryRow.Size)) < bytes.Length)
                return null;
            for (var i = 0; i < rows.Length; i++)
                if (rows[i].Key == key && rows[i].IsIntact(start))
                {
                    position = first + i;
                    return rows[i];
                }
            if (key < rows[0].Key)
                high = first;
            else if (key > rows[^1].Key)
                low = first + rows.Length;
            else
                break;
        }
        return null;
    }

    public void Dispose() => _file.Dispose();

    private (long Offset, int Rows) Locate(long start)
    {
        var entry = Volatile.Read(ref _frames[(start - Start) / _tier.Step]);
        return (entry >> RowCountBits, (int)(entry & ((1 << RowCountBits) - 1)));
    }

    private void Register(HistoryFrameHeader header)
    {
        Volatile.Write(
            ref _frames[(header.Start - Start) / _tier.Step],
            ((_length + HistoryFrameHeader.Size) << RowCountBits) + header.Rows);
        _length += header.FrameSize;
    }

    private void Scan()
    {
        var size = RandomAccess.GetLength(_file);
        Span<byte> bytes = stackalloc byte[HistoryFrameHeader.Size];
        while (HistoryFrameHeader.Read(bytes[..RandomAccess.Read(_file, bytes, _length)]) is { } header
            && header.Step == _tier.Step && HistoryTier.Floor(header.Start, _tier.SegmentSpan) == Start
            && _length + header.FrameSize <= size)
            Register(header);
        if (_length < size)
            RandomAccess.SetLength(_file, _length);
    }
}
