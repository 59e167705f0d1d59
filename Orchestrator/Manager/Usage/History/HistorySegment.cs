using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>
/// An append-only time series file for a fixed period at one resolution. It holds one frame per time step, in any
/// order. A frame is a header followed by that step's samples (rows), sorted by key. Times are Unix seconds:
/// <see cref="Start"/> is the start of the file's period, and <c>start</c> that of a frame's time step.
/// One writer and many readers may use the file. It is never fsynced: a sample with a bad checksum reads as missing.
/// </summary>
internal sealed class HistorySegment : IDisposable
{
    /// <summary>The number of samples that <see cref="Find"/> reads at once.</summary>
    private const int SearchWindow = 64;

    private const int RowCountBits = 20;

    private readonly SafeFileHandle _file;
    private readonly HistoryTier _resolution;

    /// <summary>Per time step: the file offset and count of its samples, packed for atomic access; 0 if none.</summary>
    private readonly long[] _frameIndex;

    private long _length;

    private HistorySegment(string path, HistoryTier tier, long start)
    {
        (FilePath, _resolution, Start) = (path, tier, start);
        _frameIndex = new long[tier.SegmentSpan / tier.Step];
        _file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
    }

    public string FilePath { get; }

    public long Start { get; }

    public IEnumerable<long> FrameStarts =>
        Enumerable.Range(0, _frameIndex.Length).Select(slot => Start + (slot * _resolution.Step)).Where(Has);

    /// <summary>Opens or creates the file, and truncates it after its last complete frame.</summary>
    public static HistorySegment Open(string path, HistoryTier tier, long start)
    {
        var segment = new HistorySegment(path, tier, start);
        try
        {
            segment.RebuildIndex();
            return segment;
        }
        catch
        {
            segment.Dispose();
            throw;
        }
    }

    public bool Has(long start) => Locate(start).Rows > 0;

    /// <remarks>If the write fails, the next frame overwrites the partial one.</remarks>
    public void Append(long start, ReadOnlySpan<HistoryRow> rows)
    {
        var header = HistoryFrameHeader.Of(_resolution, start, rows.Length);
        RandomAccess.Write(_file, header.ToBytes(), _length);
        RandomAccess.Write(_file, MemoryMarshal.AsBytes(rows), _length + HistoryFrameHeader.Size);
        AddToIndex(header);
    }

    /// <summary>Replaces the content of the list with the frame's samples, including corrupt ones.</summary>
    public void Read(long start, List<HistoryRow> rows)
    {
        var (offset, count) = Locate(start);
        CollectionsMarshal.SetCount(rows, count);
        var bytes = MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(rows));
        CollectionsMarshal.SetCount(rows, RandomAccess.Read(_file, bytes, offset) / HistoryRow.Size);
    }

    /// <summary>A binary search that usually takes one read, because adjacent frames have similar keys.</summary>
    /// <param name="position">the sample index at which to begin; receives the index at which the search ended</param>
    public HistoryRow? Find(long start, ulong key, ref int position)
    {
        var (offset, high) = Locate(start);
        Span<HistoryRow> buffer = stackalloc HistoryRow[SearchWindow];
        var low = 0;
        while (low < high)
        {
            // Read the window around the position, shifted to lie within the remaining range.
            var first = Math.Max(low, Math.Min(position - (SearchWindow / 2), high - SearchWindow));
            var rows = buffer[..Math.Min(SearchWindow, high - first)];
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
            position = (low + high) / 2;
        }
        return null;
    }

    public void Dispose() => _file.Dispose();

    private (long Offset, int Rows) Locate(long start)
    {
        var entry = Volatile.Read(ref _frameIndex[(start - Start) / _resolution.Step]);
        return (entry >> RowCountBits, (int)(entry & ((1 << RowCountBits) - 1)));
    }

    private void AddToIndex(HistoryFrameHeader header)
    {
        Volatile.Write(
            ref _frameIndex[(header.Start - Start) / _resolution.Step],
            ((_length + HistoryFrameHeader.Size) << RowCountBits) + header.Rows);
        _length += header.FrameSize;
    }

    private void RebuildIndex()
    {
        var size = RandomAccess.GetLength(_file);
        Span<byte> bytes = stackalloc byte[HistoryFrameHeader.Size];
        while (HistoryFrameHeader.Read(bytes[..RandomAccess.Read(_file, bytes, _length)]) is { } header
            && header.Step == _resolution.Step && HistoryTier.Floor(header.Start, _resolution.SegmentSpan) == Start
            && _length + header.FrameSize <= size)
            AddToIndex(header);
        if (_length < size)
            RandomAccess.SetLength(_file, _length);
    }
}
