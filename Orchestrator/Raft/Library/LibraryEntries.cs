using System.Collections;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Library;

/// <summary>Entries on their way through the library, which reads only their terms.</summary>
internal sealed class LibraryEntries(ImmutableArray<LogEntry> entries) : IReadOnlyList<IRaftLogEntry>
{
    public ImmutableArray<LogEntry> Entries => entries;

    public int Count => entries.Length;

    public IRaftLogEntry this[int index] => new LibraryEntry(entries[index]);

    /// <summary>Stands for an entry, or for a snapshot, of which only the position matters.</summary>
    public static LibraryEntries At(LogPosition position) =>
        new([new LogEntry(position.Index, position.Term, EntryKind.Empty, default)]);

    public IEnumerator<IRaftLogEntry> GetEnumerator() =>
        entries.Select(IRaftLogEntry (entry) => new LibraryEntry(entry)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

internal sealed class LibraryEntry(LogEntry entry) : IRaftLogEntry
{
    public LogEntry Entry => entry;

    public long Term => (long)entry.Term;

    bool IDataTransferObject.IsReusable => true;

    long? IDataTransferObject.Length => entry.Payload.Length;

    ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token) =>
        throw new NotSupportedException("the peer transport encodes the entries");
}
