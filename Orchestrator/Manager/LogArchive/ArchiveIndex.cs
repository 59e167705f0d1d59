namespace Orchestrator.Manager.LogArchive;

/// <summary>The records of one source that a manager has.</summary>
/// <param name="Spans">in the form of <see cref="RecordSpans.Join"/>; never empty</param>
internal sealed record ArchivedSource(ImmutableArray<ArchiveBlock> Spans)
{
    public ArchiveSource Source => Last.Source;

    public ArchiveBlock Last => Spans[^1];
}

/// <summary>A snapshot of a manager's segments. A query reads exactly the records of one snapshot. Immutable.</summary>
/// <param name="Groups">each group's segments, by number</param>
/// <param name="Floors">see <see cref="ArchiveFloor"/></param>
internal sealed record ArchiveIndex(
    ImmutableDictionary<ArchiveGroup, ImmutableSortedDictionary<long, ArchiveSegment>> Groups,
    ImmutableDictionary<ArchiveGroup, DateTimeOffset> Floors)
{
    private static readonly ImmutableSortedDictionary<long, ArchiveSegment> NoSegments =
        ImmutableSortedDictionary<long, ArchiveSegment>.Empty;

    public static ArchiveIndex Empty { get; } = new(
        ImmutableDictionary<ArchiveGroup, ImmutableSortedDictionary<long, ArchiveSegment>>.Empty,
        ImmutableDictionary<ArchiveGroup, DateTimeOffset>.Empty);

    /// <summary>The disk space that counts towards the cluster's size limit.</summary>
    public long LimitedBytes { get; private init; }

    public IEnumerable<ArchiveSegment> Segments => Groups.Values.SelectMany(segments => segments.Values);

    public IEnumerable<ArchiveSegment> SegmentsOf(ArchiveGroup group) =>
        Groups.GetValueOrDefault(group, NoSegments).Values;

    public ArchiveSegment? Find(ArchiveGroup group, long number) =>
        Groups.GetValueOrDefault(group)?.GetValueOrDefault(number);

    public ImmutableArray<ArchiveBlock> SpansOf(ArchiveSource source) => RecordSpans.Join(
        SegmentsOf(source.Group).SelectMany(segment => segment.Spans.GetValueOrDefault(source.Id, [])));

    public IEnumerable<ArchivedSource> SourcesOf(ArchiveGroup group) => SegmentsOf(group)
        .SelectMany(segment => segment.Spans).GroupBy(pair => pair.Key, StringComparer.Ordinal)
        .Select(source => new ArchivedSource(RecordSpans.Join(source.SelectMany(pair => pair.Value))));

    public ArchiveIndex With(ArchiveSegment segment) => this with
    {
        Groups = Groups.SetItem(
            segment.Group, Groups.GetValueOrDefault(segment.Group, NoSegments).SetItem(segment.Number, segment)),
        LimitedBytes = LimitedBytes + CostOf(segment) - CostOf(Find(segment.Group, segment.Number)),
    };

    public ArchiveIndex Without(ArchiveSegment segment)
    {
        var rest = Groups[segment.Group].Remove(segment.Number);
        return this with
        {
            Groups = rest.IsEmpty ? Groups.Remove(segment.Group) : Groups.SetItem(segment.Group, rest),
            LimitedBytes = LimitedBytes - CostOf(Find(segment.Group, segment.Number)),
        };
    }

    private static long CostOf(ArchiveSegment? segment) => segment is { Group.IsAudit: false } ? segment.DiskBytes : 0;
}
