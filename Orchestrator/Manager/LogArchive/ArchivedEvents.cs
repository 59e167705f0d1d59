using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Each manager archives the events of its own state. An event's number derives from its cursor, so the blocks
/// of all managers belong to one source. Pure.</summary>
internal static class ArchivedEvents
{
    private const int NumberBits = 20;
    private const int MaxNumber = (1 << NumberBits) - 1;

    public static ArchiveSource Source { get; } = new() { Id = "events", Group = new() { Kind = ArchiveKind.Events } };

    public static long NumberOf(EventCursor cursor) =>
        ((long)Math.Min(cursor.Index, long.MaxValue >> (NumberBits + 1)) << NumberBits)
        + Math.Min(cursor.Number, MaxNumber);

    /// <param name="next">the events with lower numbers are archived</param>
    public static IEnumerable<ArchiveBlock> BlocksOf(EventLog log, long next)
    {
        next = Math.Max(next, NumberOf(log.LastDropped) + 1);
        var last = new EventCursor { Index = (ulong)(next - 1) >> NumberBits, Number = (int)((next - 1) & MaxNumber) };
        BlockBuilder? builder = null;
        foreach (var evt in log.After(last))
        {
            builder ??= new(next);
            builder.Add(new(NumberOf(evt.Cursor), evt.At, RecordKind.Entry, RecordSerializer.Serialize(evt)));
            if (!builder.IsFull)
                continue;
            yield return builder.Build(new() { Source = Source });
            (builder, next) = (null, NumberOf(evt.Cursor) + 1);
        }
        if (builder is not null)
            yield return builder.Build(new() { Source = Source });
    }
}
