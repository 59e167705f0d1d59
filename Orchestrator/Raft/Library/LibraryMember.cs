using System.Buffers.Binary;
using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Library;

/// <summary>The library's view of one voter. Its calls become the peer messages that every release understands.
/// </summary>
internal sealed class LibraryMember(SharedCore shared, MemberId id) : IRaftClusterMember, IDisposable
{
    private IRaftClusterMember.ReplicationState _state;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add => throw new NotSupportedException("the node's status has the peers' reachability");
        remove => throw new NotSupportedException("the node's status has the peers' reachability");
    }

    public MemberId Member => id;

    public ClusterMemberId Id { get; } = IdOf(id);

    /// <summary>Only a name. The transport knows the addresses.</summary>
    public EndPoint EndPoint { get; } = new DnsEndPoint(id.ToString(), 0);

    public bool IsRemote => id != shared.Self;

    public bool IsLeader => shared.Read(core => core.Leader == id);

    public ClusterMemberStatus Status => ClusterMemberStatus.Unknown;

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _state;

    public static ClusterMemberId IdOf(MemberId member)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, member.Value);
        return new(bytes);
    }

    public static MemberId IdOf(ClusterMemberId member)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        member.Format(bytes);
        return new(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
    }

    public async Task<Result<PreVoteResult>> PreVoteAsync(
        long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var last = new LogPosition((ulong)lastLogIndex, (ulong)lastLogTerm);
        var isGranted = await shared.RequestAsync<bool>((port, answer) => port.RequestPreVote(id, last, answer));
        return new() { Term = term, Value = isGranted ? PreVoteResult.Accepted : PreVoteResult.RejectedByFollower };
    }

    public async Task<Result<bool>> VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var last = new LogPosition((ulong)lastLogIndex, (ulong)lastLogTerm);
        var isGranted =
            await shared.RequestAsync<bool>((port, answer) => port.RequestVote(id, (ulong)term, last, answer));
        return new() { Term = term, Value = isGranted };
    }

    Task<Result<ReplicationStatus>> IRaftClusterMember.AppendEntriesAsync<TEntry, TList>(
        long term, TList entries, long prevLogIndex, long prevLogTerm, long commitIndex, CancellationToken token) =>
        AppendAsync(term, new((ulong)prevLogIndex, (ulong)prevLogTerm), ((LibraryEntries)(object)entries).Entries);

    public Task<Result<HeartbeatResult>> InstallSnapshotAsync(
        long term, IRaftLogEntry snapshot, long snapshotIndex, IDataTransferObject configuration,
        long configurationVersion, CancellationToken token)
    {
        var outcome = Replication.Unreachable;
        shared.Call(port => outcome = port.RequestSnapshot(id, (ulong)term));
        // The library commits nothing on this reply, but on those to the appends that follow.
        var result = ResultOf(outcome, endsInTerm: false);
        return Task.FromResult(new Result<HeartbeatResult> { Term = term, Value = result });
    }

    /// <summary>The core answers every request when its role ends.</summary>
    public ValueTask CancelPendingRequestsAsync() => ValueTask.CompletedTask;

    public Task<long?> SynchronizeAsync(long commitIndex, CancellationToken token) =>
        throw new NotSupportedException("the core confirms reads");

    public Task<bool> ResignAsync(CancellationToken token) =>
        throw new NotSupportedException("only the leader transfers its leadership");

    public ValueTask<IReadOnlyDictionary<string, string>> GetMetadataAsync(bool refresh, CancellationToken token) =>
        new(ImmutableDictionary<string, string>.Empty);

    public void Dispose()
    {
        // The transport owns the connections.
    }

    private async Task<Result<ReplicationStatus>> AppendAsync(
        long term, LogPosition previous, ImmutableArray<LogEntry> entries)
    {
        var outcome = await shared.RequestAsync<AppendOutcome>(
            (port, answer) => port.RequestAppend(id, (ulong)term, previous, entries, answer));
        var lastTerm = entries.IsEmpty ? previous.Term : entries[^1].Term;
        var result = ResultOf(outcome, endsInTerm: lastTerm == (ulong)term);
        return new() { Term = term, Value = new() { Result = result, LastIndex = (long)outcome.LastIndex } };
    }

    private HeartbeatResult ResultOf(AppendOutcome outcome, bool endsInTerm) => outcome.Result switch
    {
        AppendResult.Replicated => endsInTerm ? HeartbeatResult.ReplicatedWithLeaderTerm : HeartbeatResult.Replicated,
        AppendResult.Rejected => HeartbeatResult.Rejected,
        // The only result that counts the member as alive, and leaves its next index as it is.
        AppendResult.Pending => HeartbeatResult.UnsupportedVersion,
        AppendResult.Unreachable => throw new MemberUnavailableException(this),
    };
}
