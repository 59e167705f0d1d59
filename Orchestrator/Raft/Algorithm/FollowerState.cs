using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>The follower's side of replication: appends the leader's entries and acknowledges durable ones.</summary>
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

    public void OnAppend(Message.Append append)
    {
        if (!IsWellFormed(append) || DetectDataLoss(append))
            return;
        ResetOnNewTerm();
        state.BecomeFollower(append.From);
        _round = Math.Max(_round, append.ReadRound);
        if (state.Disk.IsInstalling) // a snapshot is about to replace the log, so the entries are ignored
            Accept();
        else if (append.Previous.Index > state.Commit && !state.Log.Contains(append.Previous))
            Reject(append.Previous);
        else
            AppendEntries(append);
    }

    public void OnDurable()
    {
        if (!_isAckPending || _term != state.Term || state.Role != RaftRole.Follower || state.Leader.IsNone)
            return;
        Accept();
        _isAckPending = state.Log.Durable < KnownMatch;
    }

    private void AppendEntries(Message.Append append)
    {
        if (append.Previous.Index >= state.Log.Base.Index && !state.Log.Contains(append.Previous))
            throw Conflict(append, append.Previous.Index);
        // Skips the entries that the log already has, or that a snapshot covers (up to Base).
        var first = 0;
        while (first < append.Entries.Length && (append.Entries[first].Index <= state.Log.Base.Index
            || state.Log.Contains(append.Entries[first].Position)))
            first++;
        AppendFrom(append, first);
        var end = append.Previous.Index + (ulong)append.Entries.Length;
        _matched = Math.Max(_matched, Math.Min(end, state.Log.Last.Index));
        state.CommitTo(Math.Min(append.Commit, KnownMatch));
        _isAckPending |= append.Entries.Length > 0 && state.Log.Durable < KnownMatch;
        // A heartbeat is acknowledged at once. Entries wait for their flush, after which OnDurable acknowledges them.
        if (append.Entries.IsEmpty || !_isAckPending)
            Accept();
    }

    /// <summary>Appends from <paramref name="first"/> on, truncating conflicting uncommitted entries.</summary>
    private void AppendFrom(Message.Append append, int first)
    {
        if (first == append.Entries.Length)
            return;
        var index = append.Entries[first].Index;
        if (index <= state.Log.Last.Index)
        {
            if (index <= KnownMatch)
                throw Conflict(append, index);
            state.Log.Truncate(index);
            state.Members.Truncate(index);
        }
        for (var i = first; i < append.Entries.Length; i++)
        {
            var entry = append.Entries[i];
            state.Log.Append(entry);
            if (entry.Kind == EntryKind.Membership)
                state.Members.Append(entry.Index, MembershipCodec.Decode(entry.Payload.Span));
        }
    }

    /// <summary>Until the term is durable, acknowledgements are deferred and merged into one.</summary>
    private void Accept()
    {
        _isAckPending |= !state.Disk.IsTermDurable;
        if (!state.Disk.IsTermDurable)
            return;
        var match = Math.Min(KnownMatch, state.Log.Durable);
        Reply(accepted: true, state.Log.PositionAt(match), rejected: 0);
    }

    private void Reject(LogPosition previous)
    {
        var hint = Math.Max(state.Commit, state.Log.FindConflict(previous with { Index = previous.Index - 1 }));
        Reply(accepted: false, state.Log.PositionAt(hint), previous.Index);
    }

    private void Reply(bool accepted, LogPosition match, ulong rejected) => state.Outbox.Send(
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

    private static InvariantException Conflict(Message.Append append, ulong index) => new(
        $"leader {append.From} of term {append.Term} contradicts entry {index}, which is committed or its own");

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
        return last.Term <= append.Term;
    }
}
