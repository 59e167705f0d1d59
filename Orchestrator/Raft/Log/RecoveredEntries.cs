using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Collects the entries to load at startup: all after the snapshot, and the latest that it covers.</summary>
/// <remarks>The covered entries let a slightly lagging member catch up without a snapshot.</remarks>
internal sealed class RecoveredEntries(ulong snapshot, RaftStorageOptions options)
{
    private readonly Queue<LogEntry> _covered = [];
    private readonly List<LogEntry> _after = [];
    private long _bytes;

    public void Add(LogEntry entry)
    {
        if (entry.Index > snapshot)
        {
            _after.Add(entry);
            return;
        }
        _covered.Enqueue(entry);
        _bytes += entry.Payload.Length;
        while (_covered.Count > options.KeptEntries || _bytes > options.KeptBytes)
            _bytes -= _covered.Dequeue().Payload.Length;
    }

    /// <summary>Entries that are in the log after its recovery.</summary>
    public ImmutableArray<LogEntry> KeptIn(DurableLog log) =>
        [.. _covered.Concat(_after).Where(entry => entry.Index >= log.FirstIndex && entry.Index <= log.LastIndex)];
}
