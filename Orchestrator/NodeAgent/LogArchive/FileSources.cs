using Orchestrator.Core.Audit;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Adds the new entries of this node's access log and audit log to a batch.</summary>
/// <param name="newSource">gives a source its ID and this node's names</param>
internal sealed class FileSources(
    AccessLogReader? requests, AuditLog? audit, ImmutableArray<TailPosition> saved, BatchBuilder batch,
    Func<ArchiveSource, ArchiveSource> newSource)
{
    private readonly FileTail _requests = TailOf(ArchiveKind.Requests, saved, () => requests?.Paths ?? []);

    private readonly FileTail _changes =
        TailOf(ArchiveKind.AuditChanges, saved, () => audit?.PathsOf(failures: false) ?? []);

    private readonly FileTail _failures =
        TailOf(ArchiveKind.AuditFailures, saved, () => audit?.PathsOf(failures: true) ?? []);

    public ImmutableArray<TailPosition> Positions => [_requests.Position, _changes.Position, _failures.Position];

    /// <returns>false if there may be more entries</returns>
    public bool Read(SessionSettings settings, DateTimeOffset now)
    {
        var isCaughtUp = true;
        // A former manager continues, so that the request for its demotion is archived too.
        if (settings.Role == NodeRole.Manager || _changes.Position.Head.Length > 0)
            isCaughtUp = Read(_changes, AddAuditEntry, now) & Read(_failures, AddAuditEntry, now);
        return (settings.Archive != ArchiveMode.All || Read(_requests, AddRequest, now)) && isCaughtUp;
    }

    private static FileTail TailOf(
        ArchiveKind kind, ImmutableArray<TailPosition> saved, Func<IEnumerable<string>> paths) =>
        new(saved.FirstOrDefault(position => position.Kind == kind) ?? new() { Kind = kind }, paths);

    /// <summary>After a failure, the next call continues at the same position.</summary>
    private bool Read(FileTail tail, Action<ArchiveKind, ReadOnlyMemory<byte>> add, DateTimeOffset now)
    {
        var (kind, readAt) = (tail.Position.Kind, tail.Position.ReadAt);
        return FileErrors.OrElse(() => tail.Read(now, Add, ReportGap), true);

        bool Add(ReadOnlyMemory<byte> line)
        {
            add(kind, line);
            return !batch.IsFull;
        }

        void ReportGap() => AddToNode(
            kind, ArchiveRecord.Gap(0, readAt, now, "entries are missing: the log was rotated before it was read"u8));
    }

    private void AddRequest(ArchiveKind kind, ReadOnlyMemory<byte> line)
    {
        if (AccessLogFile.Parse(line) is not { } entry)
            return;
        batch.Add(
            $"{kind}/{entry.Namespace}/{entry.ServiceId}",
            () => newSource(new()
            {
                Group = new() { Kind = kind, Namespace = entry.Namespace, Name = entry.Service },
                ServiceId = entry.ServiceId,
            }),
            new(0, entry.Time, RecordKind.Entry, RecordSerializer.Serialize(entry)));
    }

    private void AddAuditEntry(ArchiveKind kind, ReadOnlyMemory<byte> line)
    {
        if (AuditLog.Parse(line.Span) is { } entry)
            AddToNode(kind, new(0, entry.Time, RecordKind.Entry, RecordSerializer.Serialize(entry)));
    }

    /// <summary>For the records that belong to no service.</summary>
    private void AddToNode(ArchiveKind kind, ArchiveRecord record) => batch.Add($"{kind}", () =>
    {
        var source = newSource(new() { Group = new() { Kind = kind } });
        return source.Group.IsAudit ? source with { Group = source.Group with { Name = source.NodeId } } : source;
    }, record);
}
