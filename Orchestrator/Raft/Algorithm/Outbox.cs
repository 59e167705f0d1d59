namespace Orchestrator.Raft.Algorithm;

internal sealed class Outbox
{
    /// <summary>More messages waiting for a flush mean a stalled disk. They are dropped, and peers retry.</summary>
    private const int MaxHeld = 1024;

    private readonly List<Message> _messages = [];
    private readonly List<Message> _held = [];
    private readonly List<ReadReady> _reads = [];
    private readonly List<SnapshotRead> _snapshotReads = [];
    private readonly List<RejectedForward> _rejected = [];
    private bool _isHolding;
    private bool _wantsSnapshot;

    /// <summary>Sends a message once this member's term and vote are durable.</summary>
    public void Send(Message message)
    {
        if (!_isHolding)
            _messages.Add(message);
        else if (_held.Count < MaxHeld)
            _held.Add(message);
    }

    /// <summary>Sends a non-binding message without waiting for a flush.</summary>
    public void SendImmediately(Message message) => _messages.Add(message);

    /// <summary>Holds back later messages until the changed vote is durable.</summary>
    public void Hold() => _isHolding = true;

    /// <summary>Discards the previous term's messages, and holds new ones until the term is durable.</summary>
    public void StartTerm()
    {
        _messages.Clear();
        _held.Clear();
        _snapshotReads.Clear();
        _isHolding = true;
    }

    /// <summary>Sends the held-back messages, once term and vote are durable.</summary>
    public void Release()
    {
        _isHolding = false;
        _messages.AddRange(_held);
        _held.Clear();
    }

    public void CompleteRead(ReadReady read) => _reads.Add(read);

    public void RequestChunk(SnapshotRead read) => _snapshotReads.Add(read);

    public void RequestSnapshot() => _wantsSnapshot = true;

    public void RejectForward(RejectedForward forward) => _rejected.Add(forward);

    public ImmutableArray<Message> TakeMessages() => Take(_messages);

    public Ready Drain(Flush? flush, ImmutableArray<LogEntry> committed) => new()
    {
        Messages = Take(_messages),
        Flush = flush,
        Committed = committed,
        Reads = Take(_reads),
        SnapshotReads = Take(_snapshotReads),
        Rejected = Take(_rejected),
        WantsSnapshot = Take(ref _wantsSnapshot),
    };

    private static bool Take(ref bool flag)
    {
        var taken = flag;
        flag = false;
        return taken;
    }

    private static ImmutableArray<T> Take<T>(List<T> list)
    {
        if (list.Count == 0)
            return [];
        ImmutableArray<T> taken = [.. list];
        list.Clear();
        return taken;
    }
}
