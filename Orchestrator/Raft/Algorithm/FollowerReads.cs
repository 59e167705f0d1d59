namespace Orchestrator.Raft.Algorithm;

/// <summary>A follower's ReadIndex requests, by ticket (request ID). Each completes or times out once.</summary>
internal sealed class FollowerReads(RaftState state)
{
    private readonly LinkedList<ForwardedRead> _waiting = [];
    private readonly Dictionary<ulong, LinkedListNode<ForwardedRead>> _byTicket = [];

    private long _currentTick;

    private int TimeoutTicks => 2 * state.Options.ElectionTicks;

    public void Request(ulong ticket)
    {
        if (state.Leader.IsNone || _waiting.Count >= state.Options.MaxPendingReads || _byTicket.ContainsKey(ticket))
        {
            state.Outbox.CompleteRead(new ReadReady(ticket, 0));
            return;
        }
        _byTicket.Add(ticket, _waiting.AddLast(new ForwardedRead(ticket, _currentTick)));
        state.Outbox.Send(new Message.ReadIndex(state.Self, state.Leader, state.Term, ticket));
    }

    public void OnReply(Message.ReadIndexReply reply)
    {
        if (_byTicket.TryGetValue(reply.Ticket, out var pending))
            Complete(pending, reply.Index);
    }

    /// <summary>Fails timed-out reads, since a request or its reply may be lost.</summary>
    public void Tick()
    {
        _currentTick++;
        while (_waiting.First is { } oldest && _currentTick - oldest.Value.Since >= TimeoutTicks)
            Complete(oldest, index: 0);
    }

    public void RejectAll()
    {
        while (_waiting.First is { } oldest)
            Complete(oldest, index: 0);
    }

    private void Complete(LinkedListNode<ForwardedRead> pending, ulong index)
    {
        _waiting.Remove(pending);
        _byTicket.Remove(pending.Value.Ticket);
        state.Outbox.CompleteRead(new ReadReady(pending.Value.Ticket, index));
    }

    private readonly record struct ForwardedRead(ulong Ticket, long Since);
}
