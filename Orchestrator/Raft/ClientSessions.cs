using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>
/// Deduplicates commands per client: a retried command is applied once and gets its original result. The sessions are
/// replicated state, and so equal on every member. The least recently used client is evicted first. Each command
/// carries the log index at which its client started, which distinguishes a new client from an evicted one.
/// </summary>
internal sealed class ClientSessions(
    int maxClients = ClientSessions.MaxClients, int maxResults = ClientSessions.MaxResultsPerClient)
{
    public const int MaxClients = 1024;

    public const int MaxResultsPerClient = 8192;

    private readonly Dictionary<UInt128, LinkedListNode<ClientSession>> _byClient = [];

    // Least recently used first.
    private readonly LinkedList<ClientSession> _byUse = [];

    // The highest index that an evicted client used.
    private ulong _expiredThrough;

    /// <summary>Decides whether to apply the command, or returns the result of an earlier copy.</summary>
    public DedupResult Begin(in CommandEnvelope envelope, ulong index)
    {
        if (!_byClient.TryGetValue(envelope.Client, out var known))
        {
            if (envelope.IsRetry && envelope.StartIndex < _expiredThrough)
                return new DedupResult(DedupKind.Expired);
            AddSession(envelope.Client, index).DropBelow(envelope.LowestOutstanding);
            return new DedupResult(DedupKind.New);
        }
        var session = known.Value;
        Touch(known, index);
        session.DropBelow(envelope.LowestOutstanding);
        if (session.TryGet(envelope.Sequence, out var result))
            return new DedupResult(DedupKind.Repeated, result);
        return new DedupResult(envelope.Sequence < session.LowWatermark ? DedupKind.Expired : DedupKind.New);
    }

    /// <summary>Stores the result of a command that was <see cref="DedupKind.New"/>.</summary>
    public void End(in CommandEnvelope envelope, Applied result) =>
        _byClient[envelope.Client].Value.Add(envelope.Sequence, result, maxResults);

    public SerializedSessions ToSnapshot() => new()
    {
        ExpiredThrough = _expiredThrough,
        Clients = [.. _byUse.Select(SerializedClient.Of)],
    };

    public void Restore(SerializedSessions serialized)
    {
        _byClient.Clear();
        _byUse.Clear();
        _expiredThrough = serialized.ExpiredThrough;
        foreach (var client in serialized.Clients)
            client.RestoreResultsInto(AddSession(client.Id, client.LastUsed));
    }

    private ClientSession AddSession(UInt128 client, ulong index)
    {
        if (_byClient.Count == maxClients)
            EvictOldest();
        var session = new ClientSession(client) { LastUsed = index };
        _byClient.Add(client, _byUse.AddLast(session));
        return session;
    }

    private void EvictOldest()
    {
        var oldest = _byUse.First!.Value;
        _expiredThrough = Math.Max(_expiredThrough, oldest.LastUsed);
        _byUse.RemoveFirst();
        _byClient.Remove(oldest.Client);
    }

    private void Touch(LinkedListNode<ClientSession> node, ulong index)
    {
        node.Value.LastUsed = index;
        _byUse.Remove(node);
        _byUse.AddLast(node);
    }
}

/// <param name="Result">the first copy's result for <see cref="DedupKind.Repeated"/>; otherwise null</param>
internal readonly record struct DedupResult(DedupKind Kind, Applied? Result = null);

internal enum DedupKind
{
    /// <summary>To be applied.</summary>
    New,

    /// <summary>A copy was applied before.</summary>
    Repeated,

    /// <summary>It is no longer known whether a copy was applied, so this one is not applied.</summary>
    Expired,
}
