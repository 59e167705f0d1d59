using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Answers what tasks ask: by the cluster's names, or with what upstream servers say.</summary>
internal sealed class DnsServer(
    Func<IPAddress, DnsOrigin> originOf, DnsUpstreams upstreams, HelperWork work, Chance chance, TimeProvider time)
{
    private const int LongestQuery = 4096;

    /// <summary>Of one task, connections and questions for others at once; it asks again for those beyond.</summary>
    private const int MostOfOne = 500;

    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, int> _open = [];

    /// <summary>Until cancelled; whatever has arrived by then is answered.</summary>
    internal async Task ServeDatagramsAsync(Socket socket, CancellationToken ct)
    {
        var buffer = new byte[LongestQuery];
        var anyone = new IPEndPoint(IPAddress.Any, 0);
        try
        {
            while (true)
                Take(await socket.ReceiveFromAsync(buffer, SocketFlags.None, anyone, ct));
        }
        catch (OperationCanceledException)
        {
            // A socket with a partner gets nothing more from others: they reach the one that was opened beside it.
            await socket.ConnectAsync(socket.LocalEndPoint!, CancellationToken.None);
            while (socket.Poll(TimeSpan.Zero, SelectMode.SelectRead))
                Take(await socket.ReceiveFromAsync(buffer, SocketFlags.None, anyone, CancellationToken.None));
        }

        void Take(SocketReceiveFromResult received)
        {
            var asker = (IPEndPoint)received.RemoteEndPoint;
            var message = buffer[..received.ReceivedBytes];
            var origin = originOf(asker.Address);
            var decision = ClusterResolver.Decide(origin, message, isStream: false, chance);
            if (decision.Reply is { } reply)
                work.Begin(SendAsync(socket, asker, reply));
            else if (decision.Elsewhere is not null)
                Begin(asker.Address, () => ForwardAsync(socket, asker, origin, decision));
        }
    }

    /// <summary>Until cancelled; who has connected by then is still answered.</summary>
    internal async Task ServeStreamsAsync(Socket listener, CancellationToken ct)
    {
        try
        {
            while (true)
                Take(await listener.AcceptAsync(ct));
        }
        catch (OperationCanceledException)
        {
            while (listener.Poll(TimeSpan.Zero, SelectMode.SelectRead))
                Take(await listener.AcceptAsync(CancellationToken.None));
        }

        void Take(Socket connection)
        {
            if (connection.RemoteEndPoint is not IPEndPoint asker
                || !Begin(asker.Address, () => ServeAsync(connection, asker.Address, ct)))
                connection.Dispose();
        }
    }

    private async Task ServeAsync(Socket connection, IPAddress asker, CancellationToken ct)
    {
        using (connection)
            do
            {
                using var idle = new CancellationTokenSource(Idle, time);
                if (await DnsStream.ReadAsync(connection, idle.Token) is not { } message)
                    return;
                var origin = originOf(asker);
                var decision = ClusterResolver.Decide(origin, message, isStream: true, chance);
                var reply = decision.Elsewhere is not null
                    ? await AskUpstreamAsync(origin, decision, isStream: true)
                    : decision.Reply;
                if (reply is null)
                    return;
                using var slow = new CancellationTokenSource(Idle, time);
                await DnsStream.WriteAsync(connection, reply, slow.Token);
            }
            while (!ct.IsCancellationRequested);
    }

    private async Task ForwardAsync(Socket socket, IPEndPoint asker, DnsOrigin origin, NamesDecision decision) =>
        await SendAsync(socket, asker, await AskUpstreamAsync(origin, decision, isStream: false));

    private async Task<byte[]> AskUpstreamAsync(DnsOrigin origin, NamesDecision decision, bool isStream)
    {
        var reply = await upstreams.AskAsync(origin, decision.Elsewhere!, isStream, CancellationToken.None);
        return decision.Alias?.Complete(reply) ?? reply;
    }

    private static async Task SendAsync(Socket socket, IPEndPoint asker, byte[] reply) =>
        await socket.SendToAsync(reply, SocketFlags.None, asker);

    /// <returns>false when the asker has too much under way</returns>
    private bool Begin(IPAddress asker, Func<Task> answer)
    {
        lock (_lock)
        {
            var open = _open.GetValueOrDefault(asker);
            if (open >= MostOfOne)
                return false;
            _open[asker] = open + 1;
        }
        work.Begin(AnswerAsync());
        return true;

        async Task AnswerAsync()
        {
            try
            {
                await answer();
            }
            finally
            {
                lock (_lock)
                    if (--_open[asker] == 0)
                        _open.Remove(asker);
            }
        }
    }
}
