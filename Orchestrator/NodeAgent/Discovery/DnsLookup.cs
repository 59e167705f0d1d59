using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Queries name servers directly: .NET can neither look up SRV records nor choose a server.</summary>
internal sealed class DnsLookup(IReadOnlyList<IPEndPoint> servers, TimeProvider time)
{
    private static readonly TimeSpan ServerTimeout = TimeSpan.FromSeconds(3);

    private readonly Randomness _random = new();

    /// <exception cref="DiscoveryException">no server gave a valid response</exception>
    public async Task<ImmutableArray<DnsTarget>> QueryAsync(string name, DnsRecordType type, CancellationToken ct)
    {
        var problem = "";
        foreach (var server in servers)
        {
            using var deadline = new Deadline(ServerTimeout, time, ct);
            var query = DnsMessage.Query((ushort)(_random.Next() * ushort.MaxValue), name, type);
            try
            {
                var response = await OverUdpAsync(server, query, deadline.Token);
                if (DnsMessage.IsTruncated(response))
                    response = await OverTcpAsync(server, query, deadline.Token);
                return DnsMessage.ReadAnswers(response, type);
            }
            catch (Exception e) when (e is SocketException or IOException or InvalidDataException)
            {
                problem = $"name server {server}: {e.Message}";
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                problem = $"name server {server} did not respond within {ServerTimeout.TotalSeconds:0} s";
            }
        }
        throw new DiscoveryException($"cannot resolve {name}: {problem}");
    }

    private static async Task<byte[]> OverUdpAsync(IPEndPoint server, byte[] query, CancellationToken ct)
    {
        using var socket = new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        await socket.ConnectAsync(server, ct);
        await socket.SendAsync(query, ct);
        var buffer = new byte[4096];
        while (true)
        {
            var count = await socket.ReceiveAsync(buffer, ct);
            if (DnsMessage.IsResponseTo(buffer.AsSpan(0, count), query))
                return buffer[..count];
        }
    }

    private static async Task<byte[]> OverTcpAsync(IPEndPoint server, byte[] query, CancellationToken ct)
    {
        using var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(server, ct);
        await using var stream = new NetworkStream(socket);
        byte[] framed = [(byte)(query.Length >> 8), (byte)query.Length, .. query];
        await stream.WriteAsync(framed, ct);
        var length = new byte[2];
        await stream.ReadExactlyAsync(length, ct);
        var response = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
        await stream.ReadExactlyAsync(response, ct);
        return response;
    }
}
