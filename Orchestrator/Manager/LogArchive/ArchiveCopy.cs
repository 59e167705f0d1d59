namespace Orchestrator.Manager.LogArchive;

/// <summary>Finds the blocks that one manager has and another one lacks.</summary>
internal static class ArchiveCopy
{
    private const int BatchBytes = 4 * 1024 * 1024;

    /// <summary>An estimate for the serialized fields of a block.</summary>
    private const int HeaderBytes = 512;

    public static ArchiveInventory InventoryOf(ArchiveIndex index, DateTimeOffset cutoff) => new()
    {
        Sources =
        [
            .. index.Groups.Keys.SelectMany(index.SourcesOf).SelectMany(source => source.Spans)
                .Select(span => new HeldRecords { Source = span.Source.Id, First = span.First, End = span.End }),
        ],
        Floors = FloorsOf(index),
        Cutoff = cutoff,
    };

    public static ImmutableArray<ArchiveFloor> FloorsOf(ArchiveIndex index) =>
        [.. index.Floors.Select(floor => new ArchiveFloor { Group = floor.Key, Time = floor.Value })];

    /// <summary>False for a block that a limit would drop again. Copying it would never end.</summary>
    public static bool IsWanted(
        ArchiveBlock block, IReadOnlyDictionary<ArchiveGroup, DateTimeOffset> floors, DateTimeOffset cutoff) =>
        block.To > floors.GetValueOrDefault(block.Source.Group) && (block.Source.Group.IsAudit || block.To > cutoff);

    /// <returns>the first of the missing blocks, oldest first</returns>
    public static ArchiveBatch Missing(ArchiveIndex index, ArchiveDirectory files, ArchiveInventory other)
    {
        var held = other.Sources.ToLookup(records => records.Source, StringComparer.Ordinal);
        var floors = other.Floors.DistinctBy(floor => floor.Group).ToDictionary(one => one.Group, one => one.Time);
        var (blocks, bytes) = (new List<ArchiveBlock>(), 0L);
        foreach (var segment in index.Segments.OrderBy(segment => segment.From))
        {
            if (!segment.Spans.Values.Any(spans => spans.Any(IsMissing))
                || FileErrors.OrElse<ArchiveFile?>(() => files.Open(segment), null) is not { } file)
                continue;
            using (file)
                foreach (var stored in file.ReadIndex().Where(stored => IsMissing(stored.Header)))
                {
                    if (bytes >= BatchBytes)
                        return new() { Blocks = [.. blocks], HasMore = true };
                    if (file.ReadBlock(stored) is not { } block)
                        continue;
                    blocks.Add(block);
                    bytes += HeaderBytes + stored.Length;
                }
        }
        return new() { Blocks = [.. blocks] };

        bool IsMissing(ArchiveBlock block) => IsWanted(block, floors, other.Cutoff)
            && !held[block.Source.Id].Any(records => records.First <= block.First && block.End <= records.End);
    }
}
