using System.Runtime.InteropServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>Merges frames into one of the next coarser tier. A frame holds all rows of one time step.</summary>
public static class Downsampling
{
    /// <summary>
    /// A k-way merge. For each usage key in the last frame, it merges that key's rows, and then the rows of the next
    /// odd key, which hold deployment and scaling marks. Other keys are dropped, so removed services do not add up.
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
                continue;
            for (var key = last.Key; key - last.Key <= 1; key++)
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
