using System.Collections.Concurrent;

namespace Orchestrator.Manager.Sessions;

/// <summary>The session of each connected node, and each node's last heartbeat.</summary>
internal sealed class SessionTable(TimeProvider time)
{
    private const int WakeBatchSize = 32;

    private readonly ConcurrentDictionary<string, NodeSession> _sessions = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, LastHeartbeat> _lastSeen = new(StringComparer.Ordinal);
    private readonly MonotonicClock _clock = new(time);
    private long _stalledTicks;
    private volatile string? _stopped;
    private TaskCompletionSource _started = NewSignal();

    /// <summary>
    /// The clock of <see cref="LastSeen"/>. It ignores changes to the host's clock, and pauses while this manager is
    /// stalled, so that neither causes heartbeat timeouts.
    /// </summary>
    public DateTimeOffset Now => _clock.Now - TimeSpan.FromTicks(Interlocked.Read(ref _stalledTicks));

    public IReadOnlyDictionary<string, LastHeartbeat> LastSeen => _lastSeen;

    public IEnumerable<NodeId> Nodes => _sessions.Values.Select(session => session.Node);

    public NodeSession? Find(NodeId node) => _sessions.GetValueOrDefault(node.Value);

    /// <returns>the node's session, once it accepts requests; null on timeout</returns>
    public async Task<NodeSession?> FindAsync(NodeId node, TimeSpan timeout, CancellationToken ct)
    {
        using var deadline = new Deadline(timeout, time, ct);
        while (true)
        {
            var started = Volatile.Read(ref _started).Task; // read first, so that no new session is missed
            if (Find(node) is { IsStarted: true } session)
                return session;
            if (deadline.HasExpired)
                return null;
            await started.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ct.ThrowIfCancellationRequested();
        }
    }

    public NodeSession Open(NodeId node, string address = "")
    {
        var session = new NodeSession(node, time.GetTimestamp()) { Address = address };
        _sessions.AddOrUpdate(node.Value, session, (_, old) =>
        {
            old.Close("the node has opened a newer session");
            return session;
        });
        Touch(node);
        if (_stopped is { } reason)
            Remove(session, reason);
        return session;
    }

    /// <summary>Marks the session as accepting requests, after its initial messages are queued.</summary>
    public void MarkStarted(NodeSession session)
    {
        session.IsStarted = true;
        Interlocked.Exchange(ref _started, NewSignal()).TrySetResult();
    }

    /// <summary>Closes the session and removes it, unless a newer one has replaced it.</summary>
    public void Remove(NodeSession session, string reason)
    {
        session.Close(reason);
        _sessions.TryRemove(KeyValuePair.Create(session.Node.Value, session));
    }

    public void Touch(NodeId node) => _lastSeen[node.Value] = new LastHeartbeat(Now);

    /// <summary>Excludes a stall of this manager from the nodes' heartbeat timeouts.</summary>
    public void DiscountStall(TimeSpan time)
    {
        Interlocked.Add(ref _stalledTicks, time.Ticks);
        // Heartbeats buffered during the stall were already stamped with a time that is now in the future.
        var earliest = Now; // saves reading the clock for each node
        foreach (var (node, last) in _lastSeen)
            if (last.At > earliest && last.At > Now)
                _lastSeen.TryUpdate(node, last with { At = Now }, last);
    }

    /// <summary>Records that the agent closed the session, or that its host did after the daemon exited.</summary>
    public void RecordClose(NodeSession session)
    {
        if (Find(session.Node) == session && _lastSeen.TryGetValue(session.Node.Value, out var last))
            _lastSeen.TryUpdate(session.Node.Value, last with { HasClosed = true }, last);
    }

    public void Forget(NodeId node) => _lastSeen.TryRemove(node.Value, out _);

    public void Wake(IEnumerable<NodeId> nodes)
    {
        foreach (var node in nodes)
            Find(node)?.Wake();
    }

    /// <summary>Yields between batches: Raft work queued behind a thousand sessions could lose leadership.</summary>
    public async Task WakeInBatchesAsync(IEnumerable<NodeId> nodes)
    {
        foreach (var part in nodes.Chunk(WakeBatchSize))
        {
            Wake(part);
            await Task.Yield();
        }
    }

    /// <summary>Closes every session, including any that is opened later.</summary>
    public void Stop(string reason)
    {
        _stopped = reason;
        foreach (var session in _sessions.Values)
            Remove(session, reason);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
