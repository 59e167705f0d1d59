using System.Threading.Channels;
using Orchestrator.Manager.Sessions.Networks;

namespace Orchestrator.Manager.Sessions;

/// <summary>A connected node's session. Thread-safe, and safe to call after it has ended.</summary>
/// <param name="since">the clock's timestamp when the session was opened</param>
internal sealed class NodeSession(NodeId node, long since)
{
    /// <summary>Messages that may be queued for a slow agent. One more closes its session.</summary>
    public const int QueueLimit = 64;

    private readonly TaskCompletionSource<string> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    public NodeId Node { get; } = node;

    public long Since { get; } = since;

    /// <summary>The IP address that the agent connects from.</summary>
    public string Address { get; init; } = "";

    public SessionNetworks Networks { get; } = new();

    public StatusRequests StatusRequests { get; } = new();

    /// <summary>Null until the agent has sent it.</summary>
    public AgentHello? Hello
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="SessionTable.MarkStarted"/>
    public bool IsStarted
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Completes with the reason when the session is to end, or has ended.</summary>
    public Task<string> Closed => _closed.Task;

    /// <summary>Read by the session's own loops, which also write to it when they can wait for capacity.</summary>
    public Channel<ManagerMessage> Outbound { get; } = Channel.CreateBounded<ManagerMessage>(QueueLimit);

    /// <summary>Queues a message; a full queue closes the session.</summary>
    /// <returns>false if the session has ended</returns>
    public bool TrySend(ManagerMessage message)
    {
        if (_closed.Task.IsCompleted)
            return false;
        if (Outbound.Writer.TryWrite(message))
            return true;
        Close($"the agent is not reading: {QueueLimit} messages are queued for it");
        return false;
    }

    /// <summary>Wakes the session to check the state. Calls are coalesced until it does.</summary>
    public void Wake() => _wakeUps.Writer.TryWrite(true);

    public async Task WaitForWakeAsync(CancellationToken ct) => await _wakeUps.Reader.ReadAsync(ct);

    public void Close(string reason) => _closed.TrySetResult(reason);
}
