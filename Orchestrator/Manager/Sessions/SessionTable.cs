using System.Collections.Concurrent;

namespace Orchestrator.Manager.Sessions;

/// <summary>The one session of each connected node, and when each node was last heard of.</summary>
internal sealed class SessionTable(TimeProvider time)
{
    private const int NudgedAtOnce = 32;

    private readonly ConcurrentDictionary<string, NodeSession> _sessions = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, LastSign> _lastSeen = new(StringComparer.Ordinal);
    private readonly SteadyClock _clock = new(time);
    private long _stoodStill;
    private volatile string? _stopped;
    private TaskCompletionSource _begun = NewSignal();

    /// <summary>
    /// By the clock of <see cref="LastSeen"/>: no node becomes silent by setting the host's clock, nor while this
    /// manager hears nobody.
    /// </summary>
    public DateTimeOffset Now => _clock.Now - TimeSpan.FromTicks(Interlocked.Read(ref _stoodStill));

    public IReadOnlyDictionary<string, LastSign> LastSeen => _lastSeen;

    /// <summary>Nodes that have a session.</summary>
    public IEnumerable<NodeId> Nodes => _sessions.Values.Select(session => session.Node);

    public NodeSession? Find(NodeId node) => _sessions.GetValueOrDefault(node.Value);

    /// <returns>its session, as soon as that takes requests; null when there is none within that time</returns>
    public async Task<NodeSession?> FindAsync(NodeId node, TimeSpan patience, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        while (true)
        {
            var begun = Volatile.Read(ref _begun).Task; // first: whoever begins from here on is noticed
            if (Find(node) is { HasBegun: true } session)
                return session;
            if (limit.IsCancellationRequested)
                return null;
            await begun.WaitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Opens the node's session; the one before it, if any, is closed.</summary>
    public NodeSession Open(NodeId node, string address = "")
    {
        var session = new NodeSession(node, time.GetTimestamp()) { Address = address };
        _sessions.AddOrUpdate(node.Value, session, (_, old) =>
        {
            old.Close("the node has opened a newer session");
            return session;
        });
        Touch(node);
        if (_stopped is { } why)
            Remove(session, why);
        return session;
    }

    /// <summary>What must come first is on its way to the node: from here on others may ask it something.</summary>
    public void Begin(NodeSession session)
    {
        session.HasBegun = true;
        Interlocked.Exchange(ref _begun, NewSignal()).TrySetResult();
    }

    /// <summary>Takes the session out, unless a newer one has its place.</summary>
    public void Remove(NodeSession session, string why)
    {
        session.Close(why);
        _sessions.TryRemove(KeyValuePair.Create(session.Node.Value, session));
    }

    public void Touch(NodeId node) => _lastSeen[node.Value] = new LastSign(Now);

    /// <summary>This manager has stood still for so long: the nodes were not silent meanwhile.</summary>
    public void StoodStill(TimeSpan time)
    {
        Interlocked.Add(ref _stoodStill, time.Ticks);
        // What lay here unread has been read already, as if it were of now.
        var earliest = Now; // saves reading the clock for each node
        foreach (var (node, last) in _lastSeen)
            if (last.At > earliest && last.At > Now)
                _lastSeen.TryUpdate(node, last with { At = Now }, last);
    }

    /// <summary>The other side has ended the session, or its host has since the daemon is gone.</summary>
    public void HangUp(NodeSession session)
    {
        var key = session.Node.Value;
        if (Find(session.Node) == session && _lastSeen.TryGetValue(key, out var last))
            _lastSeen.TryUpdate(key, last with { HasHungUp = true }, last);
    }

    /// <summary>The node is no more.</summary>
    public void Forget(NodeId node) => _lastSeen.TryRemove(node.Value, out _);

    public void Nudge(IEnumerable<NodeId> nodes)
    {
        foreach (var node in nodes)
            Find(node)?.Nudge();
    }

    /// <summary>Otherwise Raft would wait behind a thousand sessions, and could lose the leadership.</summary>
    public async Task NudgeInBatchesAsync(IEnumerable<NodeId> nodes)
    {
        foreach (var part in nodes.Chunk(NudgedAtOnce))
        {
            Nudge(part);
            await Task.Yield();
        }
    }

    /// <summary>Closes every session, and those that may still be opened.</summary>
    public void Stop(string why)
    {
        _stopped = why;
        foreach (var session in _sessions.Values)
            Remove(session, why);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
