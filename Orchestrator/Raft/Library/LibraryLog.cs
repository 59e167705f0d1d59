using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Orchestrator.Raft.Log;
using LogEntry = Orchestrator.Raft.Algorithm.LogEntry;

namespace Orchestrator.Raft.Library;

/// <summary>The library's view of the log, the term and the vote.</summary>
/// <remarks><see cref="IPersistentState"/> has an internal setter, so it can only be inherited. The base class is the
/// library's own log, which acknowledges entries before they are durable. It is closed at once, and never used.
/// </remarks>
internal sealed class LibraryLog : WriteAheadLog, IPersistentState
{
    private readonly SharedCore _shared;

    private LibraryLog(SharedCore shared, string directory)
        : base(new Options { Location = directory }, IStateMachine.CreateNoOp()) => _shared = shared;

    /// <summary>The library may be a candidate or the leader. Guarded by the shared lock.</summary>
    public bool HasCampaigned { get; set; }

    long IPersistentState.Term => (long)_shared.Read(static core => core.Term);

    long IAuditTrail.LastEntryIndex => (long)_shared.Read(static core => core.LastPosition.Index);

    long IAuditTrail.LastCommittedEntryIndex => (long)_shared.Read(static core => core.CommitIndex);

    /// <param name="directory">the log's, in which the base class briefly has a folder</param>
    /// <exception cref="LogException">the folder cannot be created</exception>
    public static async Task<LibraryLog> CreateAsync(SharedCore shared, string directory)
    {
        var scratch = Path.Combine(directory, DataFiles.LibraryScratch);
        try
        {
            if (Directory.Exists(scratch)) // after a crash
                Directory.Delete(scratch, recursive: true);
            var log = new LibraryLog(shared, scratch);
            await log.DisposeAsync();
            Directory.Delete(scratch, recursive: true);
            return log;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new LogException(LogFailure.InputOutput, $"cannot write to {directory}: {e.Message}", e);
        }
    }

    Task IAuditTrail.InitializeAsync(CancellationToken token) => Task.CompletedTask;

    bool IPersistentState.IsVotedFor(in ClusterMemberId id)
    {
        var candidate = LibraryMember.IdOf(id);
        return _shared.Read(core => core.Library.MayVoteFor(candidate));
    }

    ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token)
    {
        _shared.Call(port => port.VoteFor(LibraryMember.IdOf(member)));
        return ValueTask.CompletedTask;
    }

    ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token)
    {
        var term = 0UL;
        _shared.Call(port =>
        {
            HasCampaigned = true;
            term = port.BecomeCandidate();
        });
        return new((long)term);
    }

    /// <summary>The library appends only the no-op entry of an election that it has won.</summary>
    ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token)
    {
        var term = (ulong)entry.Term;
        _shared.Call(port => port.BecomeLeader(term));
        return new(((IAuditTrail)this).LastEntryIndex);
    }

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        var received = new List<LogEntry>((int)entries.RemainingCount);
        while (await entries.MoveNextAsync())
            received.Add(((LibraryEntry)(object)entries.Current).Entry);
        _shared.Call(port => port.Store((ulong)startIndex - 1, received));
    }

    /// <returns>0, because the number of committed entries is only logged</returns>
    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token)
    {
        _shared.Call(port => port.Commit((ulong)endIndex));
        return new(0);
    }

    /// <summary>Ignores the end index. An append has a size limit, and may take along newer entries.</summary>
    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token)
    {
        var (start, needsOnlyTerm) = ((ulong)startIndex, reader.LogEntryMetadataOnly);
        var (entries, snapshotIndex) = _shared.Read<(LibraryEntries, long?)>(core =>
        {
            var port = core.Library;
            if (start <= port.Compacted.Index)
                return (LibraryEntries.At(port.Compacted), (long)port.Compacted.Index);
            if (needsOnlyTerm)
                return (LibraryEntries.At(new(start, port.TermAt(start) ?? 0)), null);
            return (new(port.Read(start)), null);
        });
        return reader.ReadAsync<IRaftLogEntry, LibraryEntries>(entries, snapshotIndex, token);
    }

    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token) =>
        throw new NotSupportedException("the core enters a message's term before the library sees the message");

    ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token) =>
        throw new NotSupportedException("the core receives and installs snapshots");

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) =>
        throw new NotSupportedException("the node's loop applies entries");

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) =>
        ((IAuditTrail)this).WaitForApplyAsync(token);
}
