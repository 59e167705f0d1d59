using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The tasks' DNS server: resolves cluster names, and forwards other queries upstream.</summary>
internal sealed class DnsServer(
    Func<IPAddress, DnsOrigin> originOf, DnsUpstreams upstreams, HelperWork inFlight, Randomness random,
    TimeProvider time)
{
    private const int MaxQueryBytes = 4096;

    /// <summary>Concurrent connections and forwarded queries per task. Any excess is dropped, and retried.</summary>
    private const int MaxPerClient = 500;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, int> _open = [];

    public required CheckSocketClient Checks { get; init; }

    /// <summary>Runs until cancelled. Queries that have arrived by then are still served.</summary>
    internal async Task ServeDatagramsAsync(Socket socket, CancellationToken ct)
    {
        var buffer = new byte[MaxQueryBytes];
        var anySender = new IPEndPoint(IPAddress.Any, 0);
        try
        {
            while (true)
                Handle(await socket.ReceiveFromAsync(buffer, SocketFlags.None, anySender, ct));
        }
        catch (OperationCanceledException)
        {
            // A connected socket gets no new queries: they go to the other socket on this port (SO_REUSEPORT).
            await socket.ConnectAsync(socket.LocalEndPoint!, CancellationToken.None);
            while (socket.Poll(TimeSpan.Zero, SelectMode.SelectRead))
                Handle(await socket.ReceiveFromAsync(buffer, SocketFlags.None, anySender, CancellationToken.None));
        }

        void Handle(SocketReceiveFromResult received)
        {
            var client = (IPEndPoint)received.RemoteEndPoint;
            var message = buffer[..received.ReceivedBytes];
            var origin = originOf(client.Address);
            var decision = ClusterResolver.Decide(origin, message, isTcp: false, random);
            if (decision is { Reply: { } reply, CheckReply: null })
                inFlight.Track(SendAsync(socket, client, reply));
            else if (decision is not { Reply: null, Upstream: null })
                TryStart(client.Address, () => RespondLaterAsync(socket, client, origin, decision));
        }
    }

    /// <summary>Runs until cancelled. Clients that have connected by then are still served.</summary>
    internal Task ServeStreamsAsync(Socket listener, CancellationToken ct) =>
        HelperSockets.AcceptAllAsync(listener, connection => StartOrClose(connection, ct), ct);

    private void StartOrClose(Socket connection, CancellationToken ct)
    {
        if (connection.RemoteEndPoint is not IPEndPoint client
            || !TryStart(client.Address, () => ServeAsync(connection, client, ct)))
            connection.Dispose();
    }

    private async Task ServeAsync(Socket connection, IPEndPoint client, CancellationToken ct)
    {
        using (connection)
            do
            {
                using var idle = new CancellationTokenSource(IdleTimeout, time);
                if (await DnsStream.ReadAsync(connection, idle.Token) is not { } message)
                    return;
                var origin = originOf(client.Address);
                var decision = ClusterResolver.Decide(origin, message, isTcp: true, random);
                if (await ReplyAsync(client, origin, decision, isStream: true) is not { } reply)
                    return;
                using var slow = new CancellationTokenSource(IdleTimeout, time);
                await DnsStream.WriteAsync(connection, reply, slow.Token);
            }
            while (!ct.IsCancellationRequested);
    }

    private async Task RespondLaterAsync(Socket socket, IPEndPoint client, DnsOrigin origin, DnsDecision decision)
    {
        if (await ReplyAsync(client, origin, decision, isStream: false) is { } reply)
            await SendAsync(socket, client, reply);
    }

    /// <returns>null if the query is dropped</returns>
    private async Task<byte[]?> ReplyAsync(IPEndPoint client, DnsOrigin origin, DnsDecision decision, bool isStream)
    {
        if (decision.CheckReply is not null
            && await Checks.IsOfCheckAsync(new(new(origin.Caller!.Checks!.TaskId), client.Port, isStream)))
            return decision.CheckReply;
        if (decision.Upstream is not { } query)
            return decision.Reply;
        var reply = await upstreams.QueryAsync(origin, query, isStream, CancellationToken.None);
        return decision.Alias?.Complete(reply) ?? reply;
    }

    private static async Task SendAsync(Socket socket, IPEndPoint client, byte[] reply) =>
        await socket.SendToAsync(reply, SocketFlags.None, client);

    /// <returns>false if the client has too many requests in flight</returns>
    private bool TryStart(IPAddress client, Func<Task> serve)
    {
        lock (_lock)
        {
            var open = _open.GetValueOrDefault(client);
            if (open >= MaxPerClient)
                return false;
            _open[client] = open + 1;
        }
        inFlight.Track(RunAndReleaseAsync());
        return true;

        async Task RunAndReleaseAsync()
        {
            try
            {
                await serve();
            }
            finally
            {
                lock (_lock)
                    if (--_open[client] == 0)
                        _open.Remove(client);
            }
        }
    }
}
