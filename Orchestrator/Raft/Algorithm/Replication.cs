namespace Orchestrator.Raft.Algorithm;

/// <summary>Carries the library's requests to the voters as peer messages, and answers them from the replies.</summary>
/// <remarks>The library replicates in rounds, one at a time. A round that waited for replies would add its round trip
/// to the next entries, so those in a pipeline count as replicated once they are sent. <see cref="LeaderState"/> still
/// commits only what a quorum has flushed. Heartbeats, reads and the commit index must not wait for a round, so they
/// are sent from here. So are the entries for learners, which the library does not know.</remarks>
internal sealed class Replication(RaftState state, ProgressTable table)
{
    private static readonly AppendOutcome Replicated = new(AppendResult.Replicated);
    private static readonly AppendOutcome Pending = new(AppendResult.Pending);

    public static AppendOutcome Unreachable { get; } = new(AppendResult.Unreachable);

    public SnapshotSender Snapshots { get; } = new(state, table);

    /// <summary>The library has something to send, or to learn, in another round.</summary>
    public bool IsRoundDue { get; set; }

    /// <summary>A voter lacks entries, and no round waits for a peer.</summary>
    public bool AwaitsRound =>
        table.Members.Any(NeedsRound) && !table.Members.Any(progress => progress.InFlight is { IsAwaited: true });

    /// <summary>The number of the latest read round, which every append carries.</summary>
    public ulong ReadRound { get; set; }

    public void Tick(bool heartbeat, Predicate<MemberId> isHostUp)
    {
        var (timeout, grace) = (state.Options.ElectionTicks, state.Options.GraceTicks);
        foreach (var progress in table.Members)
        {
            var (silence, wasSilent) = (++progress.TicksSinceReply, progress.IsSilent);
            // The host check costs a system call, so the common case skips it.
            progress.IsSilent = silence >= timeout && (silence >= timeout + grace || !isHostUp(progress.Id));
            progress.IsHeartbeatDue |= heartbeat;
            progress.IsCommitUpdateDue = true;
            Snapshots.Tick(progress);
            // A round that waits for this peer holds back the next entries for the others.
            if (progress.InFlight is { } append && (++append.Age >= state.Options.HeartbeatTicks || progress.IsSilent))
                append.TryAnswer(progress.IsSilent ? Unreachable : Pending);
            IsRoundDue |= progress.IsSilent ? heartbeat || !wasSilent : heartbeat && NeedsRound(progress);
        }
        IsRoundDue |= heartbeat && state.Commit < state.Log.Last.Index;
    }

    /// <summary>Sends what is not part of the library's rounds.</summary>
    public void SendAll()
    {
        foreach (var progress in table.Members)
        {
            if (IsReadyForEntries(progress) && !state.Members.Effective.IsVoter(progress.Id))
                SendToLearner(progress);
            if (progress.IsHeartbeatDue || progress.SentRound < ReadRound || NeedsCommitUpdate(progress))
                Send(progress, LastSent(progress), []);
            if (progress.NeedsSnapshot)
                Snapshots.RequestNextChunk(progress);
        }
    }

    public void RequestAppend(
        ReplicationProgress progress, LogPosition previous, ImmutableArray<LogEntry> entries,
        Action<AppendOutcome> answer)
    {
        var outcome = TrySend(progress, previous, entries);
        if (progress.InFlight is { } sent && outcome == Replicated && !progress.IsSilent)
            sent.IsReported |= previous.Index + (ulong)entries.Length == sent.End.Index;
        IsRoundDue |= outcome is not null && NeedsRound(progress);
        if (progress.IsSilent)
            answer(Unreachable);
        else if (outcome is { } known)
            answer(known);
        else
            progress.InFlight!.Await(answer);
    }

    /// <summary>A transfer takes many round trips, so the library repeats this request until it has ended.</summary>
    public AppendOutcome RequestSnapshot(ReplicationProgress progress)
    {
        var hasSnapshot = progress.Next > state.Log.Base.Index;
        progress.NeedsSnapshot |= !hasSnapshot && progress.InFlight is null;
        IsRoundDue |= NeedsRound(progress);
        if (progress.IsSilent)
            return Unreachable;
        return hasSnapshot ? Replicated : Pending;
    }

    /// <returns>whether the peer's match index advanced</returns>
    public bool OnReply(ReplicationProgress progress, Message.AppendReply reply)
    {
        if (!reply.Accepted)
        {
            OnRejection(progress, reply);
            return false;
        }
        if (!state.Log.Contains(reply.Match) && reply.Match.Index >= state.Log.Base.Index)
            return false; // the acknowledged entry is neither in this log nor compacted
        var hasAdvanced = progress.Acknowledge(reply.Match.Index);
        var awaited = progress.NeedsSnapshot ? state.Log.Base.Index : progress.InFlight?.End.Index;
        if (progress.Match >= awaited)
        {
            progress.IsPipelining = !progress.NeedsSnapshot;
            Continue(progress, progress.Match + 1, Replicated);
        }
        else
            IsRoundDue |= hasAdvanced && NeedsRound(progress); // the pipeline has room again
        return hasAdvanced;
    }

    public void OnReply(ReplicationProgress progress, Message.SnapshotReply reply)
    {
        if (progress.NeedsSnapshot && reply.Installed)
        {
            progress.IsPipelining = false;
            Continue(progress, Math.Min(reply.Position.Index, state.Log.Last.Index) + 1, Pending);
        }
        else
            SnapshotSender.OnChunkStored(progress, reply);
    }

    private bool IsReadyForEntries(ReplicationProgress progress) =>
        progress.NextToSend <= state.Log.Last.Index && MaySend(progress);

    /// <summary>The limits bound the memory of a peer whose disk is slow, and of its send queue.</summary>
    private bool MaySend(ReplicationProgress progress) => !progress.NeedsSnapshot && (progress.InFlight is not { } sent
        || (progress.IsPipelining && progress.Match >= state.Log.Base.Index
            && sent.End.Index - progress.Match < (ulong)state.Options.MaxInFlightEntries
            && state.Log.SizeBetween(progress.Match, sent.End.Index) < state.Options.MaxInFlightBytes));

    /// <summary>The library learns nothing about a silent peer, so further rounds would repeat without end.</summary>
    public bool NeedsRound(ReplicationProgress progress) =>
        !progress.IsSilent && IsReadyForEntries(progress) && state.Members.Effective.IsVoter(progress.Id);

    /// <returns>null if the entries were sent as a probe, so that the peer's reply decides</returns>
    private AppendOutcome? TrySend(ReplicationProgress progress, LogPosition previous, ImmutableArray<LogEntry> entries)
    {
        var replicated = progress.IsPipelining ? progress.NextToSend - 1 : progress.Match;
        if (previous.Index + (ulong)entries.Length <= replicated)
            return Replicated;
        if (!MaySend(progress))
            return Pending;
        if (previous.Index >= progress.NextToSend)
            return new(AppendResult.Rejected, progress.NextToSend - 1);
        if (previous.Index < replicated) // the library had stopped waiting for the first entries
        {
            var known = (int)(replicated - previous.Index);
            (previous, entries) = (entries[known - 1].Position, entries[known..]);
        }
        SendEntries(progress, previous, entries);
        return progress.IsPipelining ? Replicated : null;
    }

    private void SendToLearner(ReplicationProgress progress)
    {
        var next = progress.NextToSend;
        progress.NeedsSnapshot = next <= state.Log.Base.Index;
        if (!progress.NeedsSnapshot)
            SendEntries(progress, state.Log.PositionAt(next - 1), state.NextBatch(next));
    }

    private void SendEntries(ReplicationProgress progress, LogPosition previous, ImmutableArray<LogEntry> entries)
    {
        var sent = progress.InFlight ??= new SentEntries(previous.Index);
        (sent.End, sent.IsReported) = (entries.IsEmpty ? previous : entries[^1].Position, false);
        Send(progress, previous, entries);
    }

    /// <summary>A heartbeat follows this position, so that the peer rejects it if an append was lost.</summary>
    private LogPosition LastSent(ReplicationProgress progress)
    {
        if (progress.InFlight is { } append)
            return append.End;
        return progress.Next > state.Log.Base.Index ? state.Log.PositionAt(progress.Next - 1) : default;
    }

    /// <summary>
    /// The commit index normally travels with the next entries. A separate update costs as much as an entry, so it is
    /// sent immediately only to a peer with a waiting caller, and to the others once per tick.
    /// </summary>
    private bool NeedsCommitUpdate(ReplicationProgress progress) =>
        progress.SentCommit < Math.Min(state.Commit, LastSent(progress).Index)
        && (progress.IsCommitUpdateDue || progress.SentCommit < progress.AwaitedIndex);

    private void Send(ReplicationProgress progress, LogPosition previous, ImmutableArray<LogEntry> entries)
    {
        state.Outbox.Send(new Message.Append(
            state.Self, progress.Id, state.Term, previous, entries, state.Commit, ReadRound)
        {
            Acknowledged = progress.Match, Stalled = state.Stalled,
        });
        // The peer commits only entries that this message shows it to have.
        progress.OnAppendSent(Math.Min(state.Commit, previous.Index + (ulong)entries.Length), ReadRound);
    }

    /// <summary>Ignores stale rejections. Otherwise finds the last entry that both logs may share.</summary>
    private void OnRejection(ReplicationProgress progress, Message.AppendReply reply)
    {
        var previous = progress.InFlight?.Previous ?? progress.Next - 1;
        var isCurrent = reply.Rejected == previous || reply.Rejected == progress.InFlight?.End.Index
            || (progress.IsPipelining && reply.Rejected < progress.NextToSend);
        if (!isCurrent || reply.Rejected <= progress.Match || progress.NeedsSnapshot)
            return;
        progress.IsPipelining = false; // also makes the rejections of the following appends stale
        var hint = reply.Match with { Index = Math.Min(reply.Match.Index, reply.Rejected - 1) };
        var shared = Math.Max(state.Log.FindConflict(hint), progress.Match);
        // If the logs match before the append, it was only lost, and the library must not go further back.
        Continue(progress, shared + 1, shared < previous ? new(AppendResult.Rejected, shared) : Pending);
    }

    private void Continue(ReplicationProgress progress, ulong next, AppendOutcome outcome)
    {
        var isAnswered = progress.InFlight is { } sent && (sent.TryAnswer(outcome) || sent.IsReported);
        progress.InFlight = null;
        progress.ContinueAt(next);
        IsRoundDue |= state.Members.Effective.IsVoter(progress.Id) && (!isAnswered || IsReadyForEntries(progress));
    }
}
