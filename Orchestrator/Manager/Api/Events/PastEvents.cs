using System.Runtime.CompilerServices;
using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.Events;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Events;

/// <summary>Reads the events that the state has dropped, and that the log archive still has.</summary>
/// <param name="log">the events of the state</param>
internal sealed class PastEvents(ManagerContext manager, EventLog log, DateTimeOffset? since, DateTimeOffset? until)
{
    /// <summary>The events after the cursor, up to the last dropped one. A gap event precedes each missing period.
    /// </summary>
    public async IAsyncEnumerable<EventDto> ReadAsync(EventCursor cursor, [EnumeratorCancellation] CancellationToken ct)
    {
        var view = await ArchiveView.OpenAsync(manager.Archive, group => group.Kind == ArchiveKind.Events, ct);
        var (first, last) = (ArchivedEvents.NumberOf(cursor) + 1, ArchivedEvents.NumberOf(log.LastDropped));
        var next = first;
        foreach (var span in view.Sources.SelectMany(source => source.Spans).Where(span => span.First <= last))
        {
            if (span.First > next && (next == first || !(span.From > until)))
                yield return EventMapper.Gap(span.From);
            next = Math.Max(next, span.End);
        }
        var query = new ArchiveQuery(view.Groups) { Since = since, Until = until, StartOf = _ => first };
        var isVisible = EventStream.VisibilityIn(manager.State, manager.Namespace);
        await foreach (var (_, record) in view.ReadAsync(query, ct))
        {
            if (record.Number > last)
                break;
            if (record.Kind == RecordKind.Gap)
                yield return EventMapper.Gap(record.Time);
            else if (ArchiveCodec.TryRead<ClusterEvent>(record) is { } evt && isVisible(evt))
                yield return EventMapper.Write(evt);
        }
        if (next <= last)
            yield return EventMapper.Gap(log.LastDroppedAt);
    }
}
