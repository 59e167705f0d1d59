using System.Runtime.InteropServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>Merges the samples of consecutive time buckets into one bucket of a coarser resolution.</summary>
public static class Downsampling
{
    /// <summary>A k-way merge by series key. The usage of a service or node has an even key, and the following odd key
    /// holds a service's chart annotations (deployments and scaling). A series without usage in the newest bucket is
    /// dropped together with its annotations, so that removed services do not accumulate.</summary>
    /// <param name="buckets">the samples of each bucket, sorted by key; the oldest bucket comes first</param>
    /// <param name="merged">receives the merged samples, sorted by key</param>
    public static void Merge(ReadOnlySpan<List<HistoryRow>> buckets, List<HistoryRow> merged)
    {
        merged.Clear();
        if (buckets.IsEmpty)
            return;
        Span<int> cursors = stackalloc int[buckets.Length];
        Span<HistoryRow> found = stackalloc HistoryRow[buckets.Length];
        foreach (var newest in buckets[^1])
        {
            if (newest.Key == HistoryRow.AnnotationKeyOf(newest.Key))
                continue; // an annotation (odd key): the loop below merges it right after the usage of its service
            for (var key = newest.Key; key - newest.Key <= 1; key++) // the usage key, then the annotation key
            {
                var count = 0;
                for (var i = 0; i < buckets.Length; i++)
                    if (Seek(CollectionsMarshal.AsSpan(buckets[i]), ref cursors[i], key))
                        found[count++] = buckets[i][cursors[i]];
                if (count > 0 && merged.Count < UsageRecorder.MaxRows)
                    merged.Add(HistoryRow.Merge(found[..count]));
            }
        }
    }

    private static bool Seek(ReadOnlySpan<HistoryRow> samples, ref int cursor, ulong key)
    {
        while (cursor < samples.Length && samples[cursor].Key < key)
            cursor++;
        return cursor < samples.Length && samples[cursor].Key == key;
    }
}
