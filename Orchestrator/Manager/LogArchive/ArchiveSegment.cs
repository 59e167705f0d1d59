namespace Orchestrator.Manager.LogArchive;

/// <summary>What one file holds: blocks of one group and one period. Immutable.</summary>
/// <param name="Number">names the file; a later file has a higher number</param>
internal sealed record ArchiveSegment(long Number, ArchiveGroup Group)
{
    private const int DiskBlockBytes = 4096;

    /// <summary>By source ID, in the form of <see cref="RecordSpans.Join"/>.</summary>
    public ImmutableDictionary<string, ImmutableArray<ArchiveBlock>> Spans { get; private init; } =
        ImmutableDictionary<string, ImmutableArray<ArchiveBlock>>.Empty;

    public DateTimeOffset From { get; private init; } = DateTimeOffset.MaxValue;

    public DateTimeOffset To { get; private init; }

    /// <summary>How many record numbers the blocks cover together. A file that covers fewer is damaged.</summary>
    public long Extent { get; private init; }

    public long Length { get; init; }

    public DateTimeOffset WrittenAt { get; init; }

    public long DiskBytes => (Length + DiskBlockBytes - 1) / DiskBlockBytes * DiskBlockBytes;

    /// <summary>The time by which the segment expires, even if a node's clock was far ahead.</summary>
    public DateTimeOffset Newest => To < WrittenAt ? To : WrittenAt;

    public ArchiveSegment With(IEnumerable<ArchiveBlock> blocks) => blocks.Aggregate(this, (segment, block) =>
        segment with
        {
            Spans = segment.Spans.SetItem(block.Source.Id, RecordSpans.Join(
                segment.Spans.GetValueOrDefault(block.Source.Id, []).Append(block with { Data = default }))),
            From = block.From < segment.From ? block.From : segment.From,
            To = block.To > segment.To ? block.To : segment.To,
            Extent = segment.Extent + block.End - block.First,
        });
}

/// <summary>A span is a block without data, which describes consecutive records of a source. Pure.</summary>
internal static class RecordSpans
{
    /// <returns>ordered by number, and with missing records between any two</returns>
    public static ImmutableArray<ArchiveBlock> Join(IEnumerable<ArchiveBlock> spans)
    {
        List<ArchiveBlock> joined = [];
        foreach (var span in spans.OrderBy(span => span.First))
            if (joined is [.., var last] && span.First <= last.End)
                joined[^1] = last.Span(span);
            else
                joined.Add(span);
        return [.. joined];
    }

    public static bool Cover(ImmutableArray<ArchiveBlock> joined, ArchiveBlock block) =>
        joined.Any(span => span.First <= block.First && block.End <= span.End);
}
