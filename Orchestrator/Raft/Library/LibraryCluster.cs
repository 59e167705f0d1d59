using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Library;

/// <summary>DotNext's Raft member, which runs the elections and the replication. For the node's loop only.</summary>
internal sealed class LibraryCluster : RaftCluster<LibraryMember>
{
    private readonly SharedCore _shared;
    private readonly LibraryLog _log;
    private Membership? _membership;

    /// <summary>When the library last heard from a leader, or was one. A timestamp of the system's clock.</summary>
    private long _leaderSeenAt;

    private LibraryCluster(SharedCore shared, LibraryLog log, ILogger logger)
        : base(new Settings()) => (_shared, _log, Logger) = (shared, log, new LibraryLogger(logger));

    protected override ILogger Logger { get; }

    /// <param name="directory">the log's</param>
    /// <exception cref="Log.LogException">the directory cannot be written</exception>
    public static async Task<LibraryCluster> StartAsync(SharedCore shared, string directory, ILogger logger)
    {
        var log = await LibraryLog.CreateAsync(shared, directory);
        var cluster = new LibraryCluster(shared, log, logger) { AuditTrail = log };
        shared.StartRound = cluster.StartRound;
        cluster.LeaderChanged += (_, leader) => cluster.WatchLeadership(leader);
        // It starts without members, because a single one would lead without a new term.
        await cluster.StartAsync(CancellationToken.None);
        await cluster.FollowCoreAsync();
        return cluster;
    }

    /// <summary>Gives the library the core's voters, and makes it a follower again if the core is one.</summary>
    /// <exception cref="System.Diagnostics.UnreachableException">the library has failed</exception>
    public async ValueTask FollowCoreAsync()
    {
        _ = ConsensusToken; // throws after a failed change of state; the core notices failed rounds
        var (membership, mustStepDown) = _shared.Read(core => (core.Membership, TakeStepDown(core.Role)));
        if (mustStepDown)
        {
            // Resigning would not end a candidacy whose term has passed.
            while (!Standby)
            {
                _ = ConsensusToken;
                await EnableStandbyModeAsync();
            }
            await RevertToNormalModeAsync();
            _leaderSeenAt = TimeProvider.System.GetTimestamp();
        }
        if (ReferenceEquals(membership, _membership))
            return;
        await SetMembersAsync(_shared.Read(static core => core.Library.Members.ToArray()));
        _membership = membership;
        StartRound();
    }

    /// <summary>Lets the library decide on a request from <see cref="RaftCore.Step"/>, and replies.</summary>
    public async ValueTask DecideAsync(Message request)
    {
        await FollowCoreAsync();
        var accepted = request is Message.Append append ? await AppendAsync(append) : await VoteAsync(request);
        _shared.Call(port => port.Reply(request, accepted));
    }

    private bool TakeStepDown(RaftRole role)
    {
        var mustStepDown = _log.HasCampaigned && role is RaftRole.Follower or RaftRole.PreCandidate;
        _log.HasCampaigned &= !mustStepDown;
        return mustStepDown;
    }

    private async ValueTask<bool> AppendAsync(Message.Append append)
    {
        var result = await AppendEntriesAsync(
            LibraryMember.IdOf(append.From), (long)append.Term,
            new LogEntryProducer<IRaftLogEntry>(new LibraryEntries(append.Entries)), (long)append.Previous.Index,
            (long)append.Previous.Term, long.CreateSaturating(append.Commit), AuditTrail.Version, default);
        _leaderSeenAt = TimeProvider.System.GetTimestamp();
        return result.Value.Result != HeartbeatResult.Rejected;
    }

    private async ValueTask<bool> VoteAsync(Message request)
    {
        // The library refuses all candidates for its own timeout after a leader's message, even in a transfer.
        while (TimeProvider.System.GetElapsedTime(_leaderSeenAt) <= ElectionTimeout)
            await Task.Delay(TimeSpan.FromMilliseconds(5), TimeProvider.System);
        var (candidate, term) = (LibraryMember.IdOf(request.From), (long)request.Term);
        if (TryGetMember(candidate) is null) // it also refuses an unknown one, which a lagging member must accept
        {
            await SetMembersAsync([.. Members.Select(member => member.Member), request.From]);
            _membership = null;
        }
        var last = request is Message.Vote vote ? vote.Last : ((Message.PreVote)request).Last;
        var (index, lastTerm) = ((long)last.Index, (long)last.Term);
        if (request is Message.Vote)
            return (await VoteAsync(candidate, term, index, lastTerm, AuditTrail.Version, default)).Value;
        var result = await PreVoteAsync(candidate, term, index, lastTerm, AuditTrail.Version, default);
        return result.Value == PreVoteResult.Accepted;
    }

    private async ValueTask SetMembersAsync(MemberId[] members)
    {
        await using var change = await ChangeConfigurationAsync(CancellationToken.None);
        var present = change.Members.Values.ToArray();
        foreach (var member in present.ExceptBy(members, member => member.Member))
            change.MarkAsRemoved(member);
        foreach (var id in members.Except(present.Select(member => member.Member)))
            change.MarkAsAdded(new LibraryMember(_shared, id));
    }

    /// <summary>The library starts a round without waiting for it if a member claims to be behind.</summary>
    private void StartRound() => _ = SynchronizeAsync(commitIndex: -1, CancellationToken.None).Preserve();

    private void WatchLeadership(LibraryMember? leader)
    {
        if (leader is { IsRemote: false })
            ConsensusToken.Register(() => _shared.Call(port => port.StopLeading()));
    }

    private sealed class Settings : IClusterMemberConfiguration
    {
        /// <summary>In milliseconds of the system's clock. It only delays a campaign that <see cref="Election"/> has
        /// allowed, and sets how often the library looks at the votes.</summary>
        public ElectionTimeout ElectionTimeout { get; } = new() { LowerValue = 40, UpperValue = 100 };

        /// <summary>A round that nobody has requested is due after this many timeouts, which is about an hour.
        /// </summary>
        public double HeartbeatThreshold => 100_000;

        /// <summary>The rounds that a slower voter may fall behind before it counts as unreachable.</summary>
        public int MaxReplicationLag => 256;

        public bool Standby => false;

        public bool IsLeaderLeaseEnabled => false;
    }
}
