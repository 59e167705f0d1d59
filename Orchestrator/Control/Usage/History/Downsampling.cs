using System.Runtime.InteropServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>Merges frames into one of a coarser resolution. A frame holds all rows of one time step.</summary>
public static class Downsampling
{
    /// <summary>
    /// A k-way merge. A service or node has an even key for its usage; the next key holds a service's deployment and
    /// scaling events (marks). Both are dropped if the last frame lacks the usage, so removed services do not pile up.
    /// </summary>
    /// <param name="frames">oldest first, each sorted by key</param>
    /// <param name="merged">receives the rows, sorted by key</param>
    public static void Merge(ReadOnlySpan<List<HistoryRow>> frames, List<HistoryRow> merged)
    {
        merged.Clear();
        if (frames.IsEmpty)
            return;
        Span<int> cursors = stackalloc int[frames.Length];
        Span<HistoryRow> found = stackalloc HistoryRow[frames.Length];
        foreach (var last in frames[^1])
        {
            if (last.Key == HistoryRow.MarkKeyOf(last.Key))
                continue; // marks are merged together with their usage row
            for (var key = last.Key; key - last.Key <= 1; key++) // the usage key, then the key of its marks
            {
                var count = 0;
                for (var i = 0; i < frames.Length; i++)
                    if (Seek(CollectionsMarshal.AsSpan(frames[i]), ref cursors[i], key))
                        found[count++] = frames[i][cursors[i]];
                if (count > 0 && merged.Count < UsageRecorder.MaxRows)
                    merged.Add(HistoryRow.Merge(found[..count]));
            }
        }
    }

    private static bool Seek(ReadOnlySpan<HistoryRow> rows, ref int cursor, ulong key)
    {
        while (cursor < rows.Length && rows[cursor].Key < key)
            cursor++;
        return cursor < rows.Length && rows[cursor].Key == key;
    }
}
