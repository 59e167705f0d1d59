namespace Orchestrator.Raft.Algorithm;

internal sealed class Replication(RaftState state, ProgressTable table)
{
    public SnapshotSender Snapshots { get; } = new(state, table);

    public void Tick(bool heartbeat)
    {
        foreach (var progress in table.Members)
        {
            progress.TicksSinceReply++;
            progress.IsHeartbeatDue |= heartbeat;
            progress.IsCommitUpdateDue = true;
            Snapshots.Tick(progress);
        }
    }

    /// <summary>Sends missing entries, the commit index and the heartbeat round that confirms a ReadIndex.</summary>
    public void SendAll(ulong round)
    {
        foreach (var progress in table.Members)
            Send(progress, round);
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
        var canPipeline = progress.State == ProgressState.Snapshot
            ? progress.Match >= state.Log.Base.Index
            : progress.State == ProgressState.Probing;
        if (canPipeline)
            progress.Replicate();
        return hasAdvanced;
    }

    private void Send(ReplicationProgress progress, ulong round)
    {
        // The entries that the peer needs were compacted, so no append can be checked against its log.
        if (progress.State != ProgressState.Snapshot && state.Log.TermAt(progress.Next - 1) is null)
            progress.NeedSnapshot();
        if (progress.State == ProgressState.Probing && !progress.ProbeSent)
            SendEntries(progress, round);
        while (progress.State == ProgressState.Replicating && progress.Next <= state.Log.Last.Index
            && progress.HasCapacity(state.Options))
            SendEntries(progress, round);
        if (progress.IsHeartbeatDue || progress.SentRound < round || NeedsCommitUpdate(progress))
            SendAppend(progress, [], round);
        if (progress.State == ProgressState.Snapshot)
            Snapshots.RequestNextChunk(progress);
    }

    /// <summary>
    /// The commit index normally travels with the next entries. A separate update costs as much as an entry, so it is
    /// sent immediately only to a peer with a waiting caller, and to the others once per tick.
    /// </summary>
    private bool NeedsCommitUpdate(ReplicationProgress progress) =>
        progress.SentCommit < state.Commit && progress.State == ProgressState.Replicating
        && (progress.IsCommitUpdateDue || progress.SentCommit < progress.AwaitedIndex)
        && progress.HasCapacity(state.Options);

    private void SendEntries(ReplicationProgress progress, ulong round)
    {
        var entries = state.Log.Slice(
            progress.Next, state.Log.Last.Index, state.Options.MaxAppendBytes, state.Options.MaxAppendEntries);
        SendAppend(progress, entries, round);
        if (progress.State == ProgressState.Replicating)
            progress.AddInflight(entries[^1].Index, state.Log.SizeBetween(entries[0].Index - 1, entries[^1].Index));
    }

    private void SendAppend(ReplicationProgress progress, ImmutableArray<LogEntry> entries, ulong round)
    {
        var previous = progress.State == ProgressState.Snapshot
            ? default
            : state.Log.PositionAt(progress.Next - 1);
        state.Outbox.Send(new Message.Append(
            state.Self, progress.Id, state.Term, previous, entries, state.Commit, round)
        {
            Acknowledged = progress.Match,
        });
        progress.OnAppendSent(state.Commit, round);
    }

    /// <summary>Ignores stale rejections. Otherwise probes backwards for the last entry that both logs share.</summary>
    private void OnRejection(ReplicationProgress progress, Message.AppendReply reply)
    {
        if (reply.Rejected <= progress.Match)
            return;
        if (progress.State == ProgressState.Replicating && reply.Rejected < progress.Next)
            progress.Probe(progress.Match + 1);
        if (progress.State != ProgressState.Probing || reply.Rejected != progress.Next - 1)
            return;
        var hint = reply.Match with { Index = Math.Min(reply.Match.Index, reply.Rejected - 1) };
        progress.Probe(state.Log.FindConflict(hint) + 1);
    }
}
