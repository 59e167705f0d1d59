namespace Orchestrator.Raft.Algorithm;

/// <summary>A follower's ReadIndex requests, by request ID. Each completes or times out once.</summary>
internal sealed class FollowerReads(RaftState state)
{
    private readonly LinkedList<ForwardedRead> _waiting = [];
    private readonly Dictionary<ulong, LinkedListNode<ForwardedRead>> _byRequestId = [];

    private long _currentTick;

    private int TimeoutTicks => 2 * state.Options.ElectionTicks;

    public void Request(ulong requestId)
    {
        if (state.Leader.IsNone || _waiting.Count >= state.Options.MaxPendingReads
            || _byRequestId.ContainsKey(requestId))
        {
            state.Outbox.CompleteRead(new ReadReady(requestId, 0));
            return;
        }
        _byRequestId.Add(requestId, _waiting.AddLast(new ForwardedRead(requestId, _currentTick)));
        state.Outbox.Send(new Message.ReadIndex(state.Self, state.Leader, state.Term, requestId));
    }

    public void OnReply(Message.ReadIndexReply reply)
    {
        if (_byRequestId.TryGetValue(reply.RequestId, out var pending))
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
        _byRequestId.Remove(pending.Value.RequestId);
        state.Outbox.CompleteRead(new ReadReady(pending.Value.RequestId, index));
    }

    private readonly record struct ForwardedRead(ulong RequestId, long Since);
}
