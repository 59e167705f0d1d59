using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Library;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>
/// A member's event loop. It feeds ticks, disk completions, messages and requests into the core and the library, then
/// writes and applies the core's output. It never waits for the disk or a peer.
/// </summary>
/// <remarks>Group commit without added delay: proposals that arrive during a flush share the next one.</remarks>
internal sealed class NodeLoop
{
    // These limits keep a flood from starving ticks and messages, which would make all peers appear to be down.
    private const int MessagesPerIteration = 512;
    private const int AppliedBytesPerIteration = 1024 * 1024;

    private readonly NodeLoopContext _context;
    private readonly RaftNodeOptions _options;
    private readonly RaftCore _core;
    private readonly SharedCore _shared;
    private readonly NodeDisk _disk;
    private readonly LeadershipTracker _leadership = new();
    private readonly OutstandingProposals _proposals;
    private readonly OutstandingReads _reads;
    private readonly OutstandingChanges _changes;
    private readonly LogApplier _applier;
    private readonly LeaderlessTimer _leaderless;
    private readonly StatusPublisher _status;
    private readonly Predicate<MemberId> _isHostUp;
    private (MemberId Id, ulong Term) _leader;
    private long _now;

    public NodeLoop(NodeLoopContext context)
    {
        (_context, _options) = (context, context.Options);
        (_core, _shared, _disk) = (context.Core, context.Shared, context.Disk);
        _proposals = new OutstandingProposals(_options, context.Ids.NextNumber(), context.Start.Position.Index);
        _reads = new OutstandingReads(_options, (ulong)context.Ids.NextNumber());
        _changes = new OutstandingChanges(_options);
        _applier = new LogApplier(context, _leadership, _proposals, _changes);
        _leaderless = new LeaderlessTimer(context);
        _status = new StatusPublisher(context);
        _isHostUp = context.Transport.IsHostUp;
    }

    /// <summary>Returns on cancellation, after the in-flight flush. Throws on a fatal error.</summary>
    /// <exception cref="LogException">the disk failed or an entry cannot be applied: end the process</exception>
    public async Task RunAsync(CancellationToken ct)
    {
        await using var library =
            await LibraryCluster.StartAsync(_shared, _options.Directory, _context.Dependencies.Logger);
        using var clock = new TickClock(_context.Time, _options.Tick, _context.Wake.Set);
        try
        {
            while (true)
            {
                await RunIterationAsync(library, clock);
                await _context.Wake.WaitAsync(ct);
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            await FinishAsync();
        }
    }

    public async Task CloseAsync(string reason)
    {
        _leadership.End();
        _proposals.FailAll(ProposalFailure.ShuttingDown, reason);
        _reads.FailAll(ProposalFailure.ShuttingDown, reason);
        _changes.FailAll(NodeInbox.Closed(reason));
        await _leadership.EndedAsync();
    }

    private async ValueTask RunIterationAsync(LibraryCluster library, TickClock clock)
    {
        lock (_shared.Lock)
        {
            Tick(clock.Take(_options.ElectionTicks));
            _disk.RunCallbacks();
            while (_context.Inbox.TryTake(out MemberId lost))
                _core.PeerLost(lost);
        }
        await TakeMessagesAsync(library);
        lock (_shared.Lock)
        {
            CheckLeader(); // first, so that new requests go to the current leader
            TakeRequests();
            TakeProposals();
        }
        await library.FollowCoreAsync();
        if (ProcessReady())
            _context.Wake.Set();
        _applier.TakeSnapshotIfDue();
        lock (_shared.Lock)
        {
            // A single manager sends no heartbeats, and wakeups are most of its CPU time when idle.
            var isOnlyMember = _core.Role == RaftRole.Leader && _core.Membership.Members is [_];
            clock.WakeEvery(isOnlyMember ? _options.Election : _options.Tick);
            _leadership.EndIfSteppedDown(_core);
            _status.Publish(_applier.Index, _leadership.Current);
        }
        _reads.Complete(_applier.Index); // last, so that readers also see the membership at that index
    }

    /// <summary>On shutdown, waits a limited time for the in-flight flush and completes its requests.</summary>
    private async Task FinishAsync()
    {
        try
        {
            await _disk.Idle.WaitAsync(_options.StopGrace, _context.Time, CancellationToken.None);
        }
        catch (TimeoutException e)
        {
            throw new LogException(LogFailure.Stalled, $"the disk that holds {_options.Directory} did not finish a "
                + $"write within {_options.StopGrace.TotalSeconds:0.#} s. The manager stops without waiting "
                + "for the write.", e);
        }
        lock (_shared.Lock)
            _disk.RunCallbacks();
        await AwaitCommitAsync();
        while (ProcessReady()) { } // the apply limit is unnecessary during shutdown
        _reads.Complete(_applier.Index);
    }

    /// <summary>The library's round for a durable entry may still be queued. It runs on the system's clock.</summary>
    private async Task AwaitCommitAsync()
    {
        using var deadline = new CancellationTokenSource(_options.Heartbeat + _options.Election);
        while (!deadline.IsCancellationRequested
            && _shared.Read(static core => core.Role == RaftRole.Leader && core.Library.IsAwaited))
            await _context.Wake.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Tick(int ticks)
    {
        _now += ticks;
        for (var i = 0; i < ticks; i++)
            _core.Tick(_isHostUp);
        ElectIfOnlyVoter();
        _leaderless.ResetIfLeaderKnown(_now);
        if (ticks == 0)
            return;
        _status.Tick();
        _proposals.Tick(_now, _core.Role == RaftRole.Leader);
        _reads.Tick(_now);
        _changes.Tick(_now);
        if (_leaderless.TimeoutReason(_now) is { } reason)
        {
            _proposals.FailAll(ProposalFailure.NoLeader, reason);
            _reads.FailAll(ProposalFailure.NoLeader, reason);
        }
        CheckLeader(); // else it would repeat what is now sent to a new leader
        _proposals.SendRequeued(_core, _now); // those that wait to be sent again, as after a leader change
        _reads.Request(_core, _now);
    }

    /// <summary>A sole voter has nobody to wait for, so its election timeout is skipped with extra ticks.</summary>
    private void ElectIfOnlyVoter()
    {
        if (_core.Membership.Voters() != 1 || !_core.Membership.IsVoter(_context.Self))
            return;
        for (var i = 0; i <= _options.MaxElectionTicks && _core.Role == RaftRole.Follower; i++)
            _core.Tick();
    }

    private async ValueTask TakeMessagesAsync(LibraryCluster library)
    {
        for (var i = 0; i < MessagesPerIteration; i++)
        {
            if (!_context.Inbox.TryTake(out Message message))
                return;
            Message? request;
            lock (_shared.Lock)
                request = _core.Step(message);
            if (request is not null)
                await library.DecideAsync(request);
        }
        _context.Wake.Set();
    }

    private void TakeRequests()
    {
        while (_context.Inbox.TryTake(out NodeRequest? request))
        {
            if (request is NodeRequest.Change change)
                _changes.Add(change, _core, _now);
            else if (request is NodeRequest.Call call)
                call.Run(_core);
            else if (request is NodeRequest.Read read && _leaderless.FailFastReason(_now) is { } reason)
                read.Fail(new ProposalException(ProposalFailure.NoLeader, reason));
            else if (request is NodeRequest.Read accepted)
                _reads.Add(accepted, _now);
        }
        _reads.Request(_core, _now);
    }

    private void TakeProposals()
    {
        // A proposal cannot be applied before the next flush anyway. The leader therefore leaves it in the inbox during
        // a flush, so that waiting proposals share one append. It does not wait for a stalled disk: replicating the
        // proposals then shows whether the followers' disks are faster.
        var leadsOtherVoters = _core.Role == RaftRole.Leader && _core.Membership.Voters() > 1;
        if (leadsOtherVoters && _disk.IsWriting && !_core.DiskIsStalled)
            return;
        while (_proposals.HasCapacity && _context.Inbox.TryTake(out Proposal? proposal))
        {
            if (proposal.IsCancelled)
                continue;
            if (_leaderless.FailFastReason(_now) is { } reason)
                proposal.Fail(new ProposalException(ProposalFailure.NoLeader, reason));
            else
                _proposals.Add(proposal, _core, _now);
        }
    }

    /// <returns>whether work remains because this iteration's apply limit was reached</returns>
    private bool ProcessReady()
    {
        for (var applied = 0L; applied < AppliedBytesPerIteration;)
        {
            var ready = _shared.TakeReady();
            lock (_shared.Lock)
                CheckLeader();
            if (ready.IsEmpty)
                return false;
            if (ready.Flush is { } flush)
                _disk.Save(flush, installed => Flushed(flush, installed));
            foreach (var rejected in ready.Rejected)
                _proposals.Reject(rejected.RequestId, rejected.Reason);
            applied += _applier.Apply(ready);
            foreach (var result in ready.Reads)
                _reads.OnReadIndex(result);
            foreach (var read in ready.SnapshotReads)
                _disk.ReadChunk(read, chunk => SendChunk(read, chunk));
        }
        return true;
    }

    /// <summary>Ends a lost leadership, and resends pending requests to a new leader.</summary>
    private void CheckLeader()
    {
        _leadership.EndIfSteppedDown(_core);
        var leader = (_core.Leader, _core.Term);
        if (leader == _leader)
            return;
        _leader = leader;
        _proposals.RequeueAll();
        _proposals.SendRequeued(_core, _now);
        _reads.Request(_core, _now);
    }

    private void Flushed(Flush flush, InstalledSnapshot? installed)
    {
        if (installed is not null)
            _applier.Install(installed);
        _core.Flushed(flush);
    }

    private void SendChunk(SnapshotRead read, ChunkData? chunk)
    {
        if (chunk is null)
            _core.SnapshotUnreadable(read);
        else
            _core.SendChunk(read, chunk.Bytes, chunk.Total, chunk.Membership);
    }
}
