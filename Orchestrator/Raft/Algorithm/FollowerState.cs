using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>The follower's side of replication. Stores the entries that the library accepts, and acknowledges them once
/// they are durable.</summary>
internal sealed class FollowerState(RaftState state)
{
    private ulong _term;

    /// <summary>The highest index known to match the current leader's log.</summary>
    private ulong _matched;

    /// <summary>The leader's latest ReadIndex sequence number. Echoing it confirms the leadership for reads.</summary>
    private ulong _round;

    /// <summary>An acknowledgement is deferred until the entries or the term are durable.</summary>
    private bool _isAckPending;

    /// <summary>The log matches the leader's up to here. Committed entries always do: every leader has them.</summary>
    private ulong KnownMatch => Math.Max(_matched, state.Commit);

    /// <returns>the append for the library to check, without what a snapshot covers; null if it is settled</returns>
    public Message.Append? OnAppend(Message.Append append)
    {
        if (!IsWellFormed(append) || DetectDataLoss(append))
            return null;
        ResetOnNewTerm();
        state.BecomeFollower(append.From);
        state.Stalled = append.Stalled;
        _round = Math.Max(_round, append.ReadRound);
        if (state.Disk.IsInstalling) // a snapshot is about to replace the log, so the entries are ignored
        {
            Accept();
            return null;
        }
        var start = state.Log.Base;
        return append.Previous.Index >= start.Index
            ? append
            : append with { Previous = start, Entries = append.Entries.RemoveAll(entry => entry.Index <= start.Index) };
    }

    /// <summary>Stores entries that follow a matching one. Conflicting uncommitted entries are truncated.</summary>
    public void Store(ulong previous, IEnumerable<LogEntry> entries)
    {
        var end = previous;
        foreach (var entry in entries)
        {
            end = entry.Index;
            if (!state.Log.Contains(entry.Position))
                Append(entry);
        }
        _matched = Math.Max(_matched, end);
    }

    /// <summary>The index may be a late one from this member's own leadership, so it is capped.</summary>
    public void CommitTo(ulong index)
    {
        ResetOnNewTerm();
        state.CommitTo(Math.Min(index, KnownMatch));
    }

    public void Reply(Message.Append append, bool accepted)
    {
        if (!accepted)
        {
            Reject(append.Previous);
            return;
        }
        _isAckPending |= append.Entries.Length > 0 && state.Log.Durable < KnownMatch;
        // A heartbeat is acknowledged at once. Entries wait for their flush, after which OnDurable acknowledges them.
        if (append.Entries.IsEmpty || !_isAckPending)
            Accept();
    }

    public void OnDurable()
    {
        if (!_isAckPending || _term != state.Term || state.Role != RaftRole.Follower || state.Leader.IsNone)
            return;
        Accept();
        _isAckPending = state.Log.Durable < KnownMatch;
    }

    private void Append(LogEntry entry)
    {
        if (entry.Index <= state.Log.Last.Index)
        {
            if (entry.Index <= KnownMatch)
                throw Conflict(entry.Index);
            state.Log.Truncate(entry.Index);
            state.Members.Truncate(entry.Index);
        }
        state.Log.Append(entry);
        if (entry.Kind == EntryKind.Membership)
            state.Members.Append(entry.Index, MembershipCodec.Decode(entry.Payload.Span));
    }

    /// <summary>Until the term is durable, acknowledgements are deferred and merged into one.</summary>
    private void Accept()
    {
        _isAckPending |= !state.Disk.IsTermDurable;
        if (!state.Disk.IsTermDurable)
            return;
        var match = Math.Min(KnownMatch, state.Log.Durable);
        Send(accepted: true, state.Log.PositionAt(match), rejected: 0);
    }

    private void Reject(LogPosition previous)
    {
        if (previous.Index <= state.Commit)
            throw Conflict(previous.Index);
        var hint = Math.Max(state.Commit, state.Log.FindConflict(previous with { Index = previous.Index - 1 }));
        Send(accepted: false, state.Log.PositionAt(hint), previous.Index);
    }

    private void Send(bool accepted, LogPosition match, ulong rejected) => state.Outbox.Send(
        new Message.AppendReply(state.Self, state.Leader, state.Term, accepted, match, _round) { Rejected = rejected });

    private void ResetOnNewTerm()
    {
        if (_term == state.Term)
            return;
        _term = state.Term;
        _matched = 0;
        _round = 0;
        _isAckPending = false;
    }

    private bool DetectDataLoss(Message.Append append)
    {
        if (append.Acknowledged <= state.Log.Last.Index || state.Disk.IsInstalling)
            return false;
        state.OnDataLoss($"member {state.Self} acknowledged entry {append.Acknowledged} to leader {append.From} in "
            + $"term {append.Term}, but its log ends at {state.Log.Last.Index}: its disk lost data. Remove this member "
            + "and join the host again as a new one");
        return true;
    }

    private InvariantException Conflict(ulong index) => new(
        $"leader {state.Leader} of term {state.Term} contradicts entry {index}, which is committed or its own");

    private static bool IsWellFormed(Message.Append append)
    {
        var last = append.Previous;
        foreach (var entry in append.Entries)
        {
            if (entry.Index != last.Index + 1 || entry.Term < last.Term || entry.Term > append.Term
                || (entry.Kind == EntryKind.Membership && !MembershipCodec.TryDecode(entry.Payload.Span, out _)))
                return false;
            last = entry.Position;
        }
        return last.Term <= append.Term && append.Previous.Index < long.MaxValue; // the library's indexes are signed
    }
}
