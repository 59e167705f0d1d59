namespace Orchestrator.Raft.Algorithm;

/// <summary>A leadership transfer. The leader rejects proposals until it completes or times out.</summary>
internal sealed class LeaderTransfer(RaftState state)
{
    private ReplicationProgress? _target;
    private int _age;
    private bool _isSent;

    public bool IsInProgress => _target is not null;

    public void Begin(ReplicationProgress to)
    {
        _target = to;
        _age = 0;
        _isSent = false;
        Advance();
    }

    public void Advance()
    {
        if (_target is null || _isSent || _target.Match < state.Log.Last.Index)
            return;
        _isSent = true;
        state.Outbox.Send(new Message.TimeoutNow(state.Self, _target.Id, state.Term));
    }

    public void Tick()
    {
        if (_target is not null && ++_age >= state.Options.ElectionTicks)
            _target = null;
    }
}
