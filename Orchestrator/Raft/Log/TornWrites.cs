namespace Orchestrator.Raft.Log;

/// <summary>Distinguishes a torn write after a crash from corruption of acknowledged data.</summary>
/// <remarks>
/// A crash affects only the last, unflushed batch. It leaves a short file, or unwritten sectors that read as zeros,
/// in any order. Every record stores the offset of its batch, so an intact record of a later batch proves that the
/// damaged range had been flushed. Any damage that a crash cannot explain counts as corruption, because truncating
/// there could lose an acknowledged command.
/// </remarks>
internal static class TornWrites
{
    /// <summary>The smallest unit that a disk writes atomically, in bytes.</summary>
    private const int Sector = 512;

    /// <param name="window">the last segment of the log</param>
    /// <param name="offset">where the first damaged record begins</param>
    public static bool IsTornTail(FileWindow window, long offset)
    {
        var headerIntact = RecordFormat.TryReadHeader(window.Peek(offset, RecordFormat.HeaderSize), out var header);
        var size = headerIntact ? header.RecordSize : RecordFormat.HeaderSize;
        if (WasFlushed(window, offset, headerIntact ? offset + size : offset + 1))
            return false;
        return offset + size > window.Length || LacksSector(window, offset, offset + size);
    }

    /// <summary>Whether a record after the damage was written after a flush that covered the damaged range.</summary>
    private static bool WasFlushed(FileWindow window, long damaged, long from)
    {
        if (from >= window.Length)
            return false;
        var rest = window.Peek(from, window.Length - from);
        for (var at = 0; at <= rest.Length - RecordFormat.HeaderSize; at++)
        {
            var next = rest[at..].IndexOf(RecordFormat.Mark);
            if (next < 0)
                return false;
            at += next;
            if (RecordFormat.TryReadHeader(rest[at..], out var header)
                && header.BatchOffset > damaged && header.BatchOffset <= from + at)
                return true;
        }
        return false;
    }

    /// <summary>Whether a sector under the record [begin, end) is all zeros, from where the record begins.</summary>
    private static bool LacksSector(FileWindow window, long begin, long end)
    {
        for (var from = begin; from < end; from = SectorEnd(from))
        {
            var to = Math.Min(SectorEnd(from), window.Length);
            if (!window.Peek(from, to - from).ContainsAnyExcept((byte)0))
                return true;
        }
        return false;
    }

    private static long SectorEnd(long offset) => (offset / Sector + 1) * Sector;
}
