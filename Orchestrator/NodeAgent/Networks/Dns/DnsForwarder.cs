using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Sends DNS queries to upstream servers, from the host's or a client's network namespace.</summary>
/// <param name="servers">the host's name servers</param>
internal sealed class DnsForwarder(HelperFile<ImmutableArray<IPEndPoint>> servers, Randomness random, TimeProvider time)
{
    private const int MaxReplyBytes = 4096;
    private const int MaxAttempts = 3;

    /// <summary>The time that each server has to respond, as in Docker. C libraries wait five seconds.</summary>
    internal static readonly TimeSpan ServerTimeout = TimeSpan.FromSeconds(4);

    /// <summary>The delay before the next server is queried too. A late reply from an earlier one is valid.</summary>
    internal static readonly TimeSpan StaggerDelay = TimeSpan.FromSeconds(0.7);

    /// <summary>The engine tries three servers, for four seconds each.</summary>
    private static readonly TimeSpan EngineTimeout = TimeSpan.FromSeconds(12);

    /// <summary>After this, the host's first server is preferred again: it may know names that others lack.</summary>
    internal static readonly TimeSpan PreferenceLifetime = TimeSpan.FromSeconds(30);

    /// <summary>In-flight queries that were sent from a client's network namespace, for loop detection.</summary>
    private readonly ConcurrentDictionary<(int Id, string Name), bool> _inFlight = new();

    /// <summary>The server that last replied. Queried first, so that a dead server does not delay each query.</summary>
    private volatile Preference? _preferred;

    /// <summary>Queries the host's servers from its network namespace, as they may listen on its loopback.</summary>
    /// <returns>the upstream reply, with the client's ID and question restored</returns>
    internal Task<byte[]> QueryAsync(DnsQuery query, bool isStream, CancellationToken ct)
    {
        var best = _preferred is { } last && time.GetElapsedTime(last.Since) < PreferenceLifetime ? last.Server : null;
        return QueryStaggeredAsync(
            [.. servers.Current.OrderByDescending(server => server.Equals(best))], query, QueryOneAsync, ct);

        async Task<byte[]?> QueryOneAsync(IPEndPoint server, CancellationToken token)
        {
            var reply = await ExchangeAsync(server, netns: "", query, isStream, token);
            if (reply is not null && !server.Equals(best))
                _preferred = new Preference(server, time.GetTimestamp());
            return reply;
        }
    }

    /// <param name="netns">network namespace from which IPv4 servers are queried; empty: the host's</param>
    internal Task<byte[]> QueryAsync(
        ImmutableArray<IPEndPoint> upstreams, string netns, DnsQuery query, bool isStream, CancellationToken ct) =>
        QueryStaggeredAsync(
            upstreams, query, (server, token) => ExchangeAsync(server, netns, query, isStream, token), ct);

    /// <summary>Queries the engine's resolver in a container's network namespace.</summary>
    /// <returns>null if the resolver does not respond</returns>
    internal async Task<byte[]?> QueryEngineAsync(string netns, DnsQuery query, bool isStream, CancellationToken ct)
    {
        using var end = new Deadline(EngineTimeout, time, ct);
        var engine = new IPEndPoint(ResolverRedirect.Address, DnsServers.Port);
        return await ExchangeAsync(engine, netns, query, isStream, end.Token);
    }

    /// <summary>Detects a forwarding loop: whether this forwarder sent the query itself.</summary>
    internal bool HasSent(DnsQuery query) =>
        _inFlight.ContainsKey((DnsQuery.ReadUInt16(query.Message.Span, 0), query.Name));

    /// <summary>Queries the servers one after another without waiting for timeouts.</summary>
    /// <returns>the first NOERROR or NXDOMAIN reply; otherwise the last error reply, or SERVFAIL</returns>
    private async Task<byte[]> QueryStaggeredAsync(
        ImmutableArray<IPEndPoint> candidates, DnsQuery query, Func<IPEndPoint, CancellationToken, Task<byte[]?>> send,
        CancellationToken ct)
    {
        var lastServerStart = StaggerDelay * (Math.Clamp(candidates.Length, 1, MaxAttempts) - 1);
        using var timer = new CancellationTokenSource(lastServerStart + ServerTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(ct, timer.Token);
        var pending = new List<Task<byte[]?>>();
        byte[]? lastReply = null;

        // Each server is listed twice, because a datagram may be lost.
        var order = candidates.Concat(candidates).Take(MaxAttempts).ToArray();
        foreach (var (attempt, server) in order.Index())
        {
            pending.Add(send(server, end.Token));

            // After the last attempt, all pending queries get the remaining time.
            var wait = attempt + 1 < order.Length ? StaggerDelay : Timeout.InfiniteTimeSpan;
            var delay = Task.Delay(wait, time, end.Token);
            while (pending.Count > 0)
            {
                if (await Task.WhenAny([.. pending, delay]) is not Task<byte[]?> finished)
                    break; // the delay has ended first
                pending.Remove(finished);
                lastReply = await finished ?? lastReply;
                if (lastReply is null || !IsConclusive(lastReply))
                    continue;
                await end.CancelAsync();
                await Task.WhenAll(pending);
                return lastReply;
            }
        }
        await Task.WhenAll(pending);
        return lastReply ?? DnsReply.Fail(query.Message.Span, query, DnsReply.ServFail);
    }

    /// <returns>null if the server does not respond</returns>
    private async Task<byte[]?> ExchangeAsync(
        IPEndPoint server, string netns, DnsQuery query, bool isStream, CancellationToken ct)
    {
        var message = query.Message.ToArray();
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)(random.Next() * (ushort.MaxValue + 1)));
        var key = (DnsQuery.ReadUInt16(message, 0), query.Name);
        var isFromClientNetns = netns.Length > 0 && server.AddressFamily == AddressFamily.InterNetwork;
        if (isFromClientNetns)
            _inFlight[key] = true;
        try
        {
            var type = isStream ? SocketType.Stream : SocketType.Dgram;
            using var socket = isFromClientNetns
                ? NamespaceThread.OpenSocket(netns, type)
                : new Socket(server.AddressFamily, type, isStream ? ProtocolType.Tcp : ProtocolType.Udp);
            if (server.Address.Equals(ResolverRedirect.Address)) // only a query from this source reaches the engine
                socket.Bind(new IPEndPoint(ResolverRedirect.Address, 0));
            await socket.ConnectAsync(server, ct);
            if (isStream)
                await DnsStream.WriteAsync(socket, message, ct);
            else
                await socket.SendAsync(message, ct);

            byte[]? reply;
            do
                reply = isStream ? await DnsStream.ReadAsync(socket, ct) : await ReceiveAsync(socket, ct);
            while (reply is not null && !IsReplyTo(reply, message, query));
            if (reply is null)
                return null;

            // Clients compare the name case-sensitively, and some servers reply in lower case.
            query.Message.Span[..2].CopyTo(reply);
            query.Question.CopyTo(reply.AsSpan(DnsQuery.HeaderBytes));
            return reply;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or NetworkException)
        {
            return null;
        }
        finally
        {
            if (isFromClientNetns)
                _inFlight.TryRemove(key, out _);
        }
    }

    private static async Task<byte[]?> ReceiveAsync(Socket socket, CancellationToken ct)
    {
        var buffer = new byte[MaxReplyBytes];
        var length = await socket.ReceiveAsync(buffer, ct);
        if (length == buffer.Length)
            buffer[2] |= DnsReply.TruncatedBit;
        return buffer[..length];
    }

    private static bool IsReplyTo(byte[] reply, byte[] message, DnsQuery query) =>
        DnsQuery.Parse(reply) is { } answered && DnsQuery.IsReply(reply)
        && reply.AsSpan(0, 2).SequenceEqual(message.AsSpan(0, 2))
        && answered.End == query.End && answered.Type == query.Type
        && Ascii.EqualsIgnoreCase(answered.Question[..^4], query.Question[..^4]);

    private static bool IsConclusive(byte[] reply) => (reply[3] & DnsReply.RcodeMask) is 0 or DnsReply.NxDomain;

    private sealed record Preference(IPEndPoint Server, long Since);
}
