namespace Orchestrator.Raft.Algorithm;

/// <summary>Filters messages by sender: members are accepted, and others only in specific cases.</summary>
internal sealed class SenderCheck(RaftState state, Election election)
{
    public bool Accepts(Message message) =>
        message.To == state.Self && message.From != state.Self && !message.From.IsNone
        && (state.Members.Committed.HasRemoved(message.From)
            ? message.IsAllowedAfterRemoval() && message.Term == state.Term
            : state.Members.Has(message.From) || message.From == state.Leader || IsAllowedFromUnknown(message));

    /// <summary>Without a leader, accepts an unknown leader or candidate, because this member may lag behind.</summary>
    private bool IsAllowedFromUnknown(Message message) => !election.HasLeader && message
        is Message.Append or Message.SnapshotChunk or Message.PreVote or Message.Vote { IsTransfer: false };
}
