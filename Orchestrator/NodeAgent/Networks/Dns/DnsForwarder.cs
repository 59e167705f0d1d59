using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Sends queries to upstream servers.</summary>
/// <param name="servers">the host's own</param>
internal sealed class DnsForwarder(HelperFile<ImmutableArray<IPEndPoint>> servers, Chance chance, TimeProvider time)
{
    private const int LongestReply = 4096;
    private const int MostAttempts = 3;

    /// <summary>The time that each server has to respond, as in Docker. C libraries wait five seconds.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <summary>Then the next one is asked too; the answer of the one before still counts.</summary>
    internal static readonly TimeSpan Turn = TimeSpan.FromSeconds(0.7);

    /// <summary>The engine tries three servers, for four seconds each.</summary>
    private static readonly TimeSpan EnginePatience = TimeSpan.FromSeconds(12);

    /// <summary>After that the host's first server is first again: it may know names that the others do not.</summary>
    internal static readonly TimeSpan PreferenceLifetime = TimeSpan.FromSeconds(30);

    /// <summary>Open queries that were sent from a client's namespace.</summary>
    private readonly ConcurrentDictionary<(int Id, string Name), bool> _sent = new();

    /// <summary>Answered last: asked first, so that one that is down does not delay every query.</summary>
    private volatile Preference? _best;

    /// <summary>Queries the host's servers, from the host's network: they may be on its loopback.</summary>
    /// <returns>the answer as it came, for the message as it was asked</returns>
    internal Task<byte[]> AskAsync(DnsQuery query, bool isStream, CancellationToken ct)
    {
        var best = _best is { } last && time.GetElapsedTime(last.Since) < PreferenceLifetime ? last.Server : null;
        return AskInTurnAsync(
            [.. servers.Current.OrderByDescending(server => server.Equals(best))], query, AskOneAsync, ct);

        async Task<byte[]?> AskOneAsync(IPEndPoint server, CancellationToken token)
        {
            var reply = await ExchangeAsync(server, space: "", query, isStream, token);
            if (reply is not null && !server.Equals(best))
                _best = new Preference(server, time.GetTimestamp());
            return reply;
        }
    }

    /// <param name="space">network namespace from which IPv4 servers are queried; empty: the host's</param>
    internal Task<byte[]> AskAsync(
        ImmutableArray<IPEndPoint> given, string space, DnsQuery query, bool isStream, CancellationToken ct) =>
        AskInTurnAsync(given, query, (server, token) => ExchangeAsync(server, space, query, isStream, token), ct);

    /// <summary>Queries the engine's resolver in a container's network namespace.</summary>
    /// <returns>null when it does not answer</returns>
    internal async Task<byte[]?> AskEngineAsync(string space, DnsQuery query, bool isStream, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(EnginePatience, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        var engine = new IPEndPoint(ResolverRedirect.Address, DnsServers.Port);
        return await ExchangeAsync(engine, space, query, isStream, end.Token);
    }

    /// <summary>The query is one of this forwarder's own, which has come back.</summary>
    internal bool HasSent(DnsQuery query) => _sent.ContainsKey((DnsQuery.Number(query.Message.Span, 0), query.Name));

    private async Task<byte[]> AskInTurnAsync(
        ImmutableArray<IPEndPoint> candidates, DnsQuery query, Func<IPEndPoint, CancellationToken, Task<byte[]?>> ask,
        CancellationToken ct)
    {
        var lastServerStart = Turn * (Math.Clamp(candidates.Length, 1, MostAttempts) - 1);
        using var patience = new CancellationTokenSource(lastServerStart + Patience, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        var asked = new List<Task<byte[]?>>();
        byte[]? refusal = null;

        // Each twice, since a datagram may be lost; no more than there are turns.
        var order = candidates.Concat(candidates).Take(MostAttempts).ToArray();
        foreach (var (place, server) in order.Index())
        {
            asked.Add(ask(server, end.Token));

            // Nobody comes after the last one: all have the rest of the time.
            var turn = Task.Delay(place + 1 < order.Length ? Turn : Patience, time, end.Token);
            while (asked.Count > 0 && await Task.WhenAny([.. asked, turn]) is Task<byte[]?> one)
            {
                asked.Remove(one);
                refusal = await one ?? refusal;
                if (refusal is null || Reason(refusal) is not (0 or DnsReply.Unknown))
                    continue;
                await end.CancelAsync();
                await Task.WhenAll(asked);
                return refusal;
            }
        }
        await Task.WhenAll(asked);
        return refusal ?? DnsReply.Fail(query.Message.Span, query, DnsReply.Failed);
    }

    /// <returns>null when it does not answer</returns>
    private async Task<byte[]?> ExchangeAsync(
        IPEndPoint server, string space, DnsQuery query, bool isStream, CancellationToken ct)
    {
        var message = query.Message.ToArray();
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)(chance.Next() * (ushort.MaxValue + 1)));
        var key = (DnsQuery.Number(message, 0), query.Name);
        var isInside = space.Length > 0 && server.AddressFamily == AddressFamily.InterNetwork;
        if (isInside)
            _sent[key] = true;
        try
        {
            var type = isStream ? SocketType.Stream : SocketType.Dgram;
            using var socket = isInside
                ? NamespaceThread.OpenSocket(space, type)
                : new Socket(server.AddressFamily, type, isStream ? ProtocolType.Tcp : ProtocolType.Udp);
            if (server.Address.Equals(ResolverRedirect.Address))
                socket.Bind(new IPEndPoint(ResolverRedirect.Address, 0));
            await socket.ConnectAsync(server, ct);
            if (isStream)
                await DnsStream.WriteAsync(socket, message, ct);
            else
                await socket.SendAsync(message, ct);

            // Others may send as well; only the answer to this very question counts.
            byte[]? reply;
            do
                reply = isStream ? await DnsStream.ReadAsync(socket, ct) : await ReceiveAsync(socket, ct);
            while (reply is not null && !Fits(reply, message, query));
            if (reply is null)
                return null;

            // Who asked compares the name letter by letter, and some servers answer in small ones.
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
            if (isInside)
                _sent.TryRemove(key, out _);
        }
    }

    private static async Task<byte[]?> ReceiveAsync(Socket socket, CancellationToken ct)
    {
        var buffer = new byte[LongestReply];
        var length = await socket.ReceiveAsync(buffer, ct);
        if (length == buffer.Length)
            buffer[2] |= DnsReply.CutBit;
        return buffer[..length];
    }

    private static bool Fits(byte[] reply, byte[] message, DnsQuery query) =>
        DnsQuery.Parse(reply) is { } answered && DnsQuery.IsReply(reply)
        && reply.AsSpan(0, 2).SequenceEqual(message.AsSpan(0, 2))
        && answered.End == query.End && answered.Type == query.Type
        && Ascii.EqualsIgnoreCase(answered.Question[..^4], query.Question[..^4]);

    private static int Reason(byte[] reply) => reply[3] & DnsReply.ReasonBits;

    private sealed record Preference(IPEndPoint Server, long Since);
}
