using System.Globalization;
using Orchestrator.Core.LogArchive;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Some groups of the archive, as they were at the start of a request.</summary>
internal sealed class ArchiveView
{
    private readonly ArchiveStore? _store;
    private readonly ArchiveIndex _index;
    private readonly string? _failure;

    private ArchiveView(ArchiveStore? store, ArchiveIndex index, Func<ArchiveGroup, bool> selects, string? failure)
    {
        (_store, _index, _failure) = (store, index, failure);
        Groups = [.. index.Groups.Keys.Union(index.Floors.Keys).Where(selects)];
    }

    /// <summary>Includes the groups that have lost all their records.</summary>
    public ImmutableArray<ArchiveGroup> Groups { get; }

    public IReadOnlyList<ArchivedSource> Sources => field ??= [.. Groups.SelectMany(_index.SourcesOf)];

    /// <inheritdoc cref="ArchiveStore.Cutoff"/>
    public DateTimeOffset Cutoff => _store?.Cutoff ?? default;

    /// <param name="store">null gives an empty view</param>
    public static async Task<ArchiveView> OpenAsync(
        ArchiveStore? store, Func<ArchiveGroup, bool> selects, CancellationToken ct)
    {
        try
        {
            var index = store is null ? ArchiveIndex.Empty : await store.ReadIndexAsync(ct);
            return new(store, index, selects, store?.Failure);
        }
        catch (IOException e)
        {
            return new(store, ArchiveIndex.Empty, selects, e.Message);
        }
    }

    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    public static string Describe(ArchiveRecord gap) =>
        $"{gap.Cause.TrimEnd()} (from {Text(gap.From)} to {Text(gap.Time)})";

    public IAsyncEnumerable<FoundRecord> ReadAsync(ArchiveQuery query, CancellationToken ct) => _store is null
        ? AsyncEnumerable.Empty<FoundRecord>()
        : new ArchiveReader(_index, _store.Files, query).ReadAsync(ct);

    /// <summary>Why this manager may lack records that other managers or the nodes have.</summary>
    public IEnumerable<string> Limitations()
    {
        if (_failure is not null)
            yield return $"recent lines may be missing: this manager cannot write its log archive: {_failure}";
        if (_store is { IsCopied: false })
            yield return "lines may be missing: this manager is still copying the log archive from the others";
    }

    /// <summary>The groups that have lost records since that time to a size limit.</summary>
    public IEnumerable<ArchiveFloor> Displaced(DateTimeOffset? since) => Groups.Where(_index.Floors.ContainsKey)
        .Select(group => new ArchiveFloor { Group = group, Time = _index.Floors[group] })
        .Where(floor => !(floor.Time < since));

    /// <summary>The records that this manager lacks before or between the ones that it has, as gaps. Omits those that
    /// have expired or were <see cref="Displaced"/>.</summary>
    public IEnumerable<ArchiveRecord> Holes(ArchivedSource source, ArchiveQuery query)
    {
        var group = source.Source.Group;
        var dropped = new[] { _index.Floors.GetValueOrDefault(group), group.IsAudit ? default : Cutoff }.Max();
        var (next, from) = (0L, source.Last.Begin);
        foreach (var span in source.Spans)
        {
            if (span.First > next && (next == 0 ? from : span.From) > dropped && query.Overlaps(from, span.From))
                yield return ArchiveRecord.Gap(
                    next, from, span.From, "lines are missing: this manager's log archive lacks them"u8);
            (next, from) = (span.End, span.To);
        }
    }
}
