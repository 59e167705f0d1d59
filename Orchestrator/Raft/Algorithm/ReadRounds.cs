namespace Orchestrator.Raft.Algorithm;

/// <summary>
/// The leader's side of ReadIndex. A read takes the commit index at the start of a heartbeat round, and completes when
/// a quorum has acknowledged that round, which confirms the leadership.
/// </summary>
internal sealed class ReadRounds(RaftState state)
{
    private readonly List<ReadInRound> _waiting = [];
    private readonly Queue<ReadInRound> _inFlight = [];

    /// <summary>One round runs at a time, and later reads share the next. Heartbeats repeat a lost round.</summary>
    public bool IsRoundDue => _waiting.Count > 0 && !IsConfirming;

    public bool IsConfirming => _inFlight.Count > 0;

    public void Add(MemberId from, ulong requestId)
    {
        var read = new ReadInRound(from, requestId, 0, 0);
        if (_waiting.Count + _inFlight.Count < state.Options.MaxPendingReads)
            _waiting.Add(read);
        else
            Reply(read); // index 0 rejects the read
    }

    public void BeginRound(ulong round)
    {
        foreach (var read in _waiting)
            _inFlight.Enqueue(read with { Round = round, Index = state.Commit });
        _waiting.Clear();
    }

    /// <summary>A quorum acknowledged this round, which also confirms all earlier rounds.</summary>
    public void Confirm(ulong round)
    {
        while (_inFlight.TryPeek(out var read) && read.Round <= round)
            Reply(_inFlight.Dequeue());
    }

    public void RejectAll()
    {
        foreach (var read in _inFlight.Concat(_waiting))
            Reply(read with { Index = 0 });
        _inFlight.Clear();
        _waiting.Clear();
    }

    private void Reply(ReadInRound read)
    {
        if (read.From == state.Self)
            state.Outbox.CompleteRead(new ReadReady(read.RequestId, read.Index));
        else
            state.Outbox.Send(
                new Message.ReadIndexReply(state.Self, read.From, state.Term, read.RequestId, read.Index));
    }

    private readonly record struct ReadInRound(MemberId From, ulong RequestId, ulong Round, ulong Index);
}
