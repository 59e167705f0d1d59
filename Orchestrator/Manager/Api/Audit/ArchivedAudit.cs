using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Searches the audit entries in this manager's log archive, which include those of former managers.</summary>
internal static class ArchivedAudit
{
    /// <param name="nodes">selects the nodes whose entries are wanted</param>
    /// <returns>the newest matches, each with its node's host name; and the gaps in a requested period</returns>
    public static async Task<(List<(string Node, AuditEntry Entry)> Entries, List<string> Gaps)> SearchAsync(
        ArchiveView view, AuditStreamRequest request, Func<ArchiveSource, bool> nodes, CancellationToken ct)
    {
        var query = new ArchiveQuery(view.Groups)
        {
            Since = request.Since, Until = request.Until, IsNewestFirst = true,
            StartOf = source => nodes(source) ? 0 : null,
        };
        var (entries, gaps) = (new List<(string, AuditEntry)>(), new List<string>());
        await foreach (var (source, record) in view.ReadAsync(query, ct))
        {
            if (record.Kind == RecordKind.Gap)
                gaps.Add($"node {source.Hostname}: {ArchiveView.Describe(record)}");
            else if (ArchiveCodec.TryRead<AuditEntry>(record) is { } entry && request.Matches(entry))
                entries.Add((source.Hostname, entry));
            if (entries.Count < request.Limit)
                continue;
            query = query with { Since = record.Time }; // earlier gaps do not affect the result
            break;
        }
        gaps.AddRange(
            from source in view.Sources
            where nodes(source.Source)
            from hole in view.Holes(source, query)
            select $"node {source.Source.Hostname}: {ArchiveView.Describe(hole)}");
        if (view.Displaced(query.Since).MaxBy(floor => floor.Time) is { } newest)
            gaps.Add($"the size limit has dropped entries up to {ArchiveView.Text(newest.Time)}");
        entries.Reverse();
        // A warning fails the command, which an old gap must not do to every later search of the whole log.
        return (entries, request.Since is null ? [] : gaps);
    }
}
