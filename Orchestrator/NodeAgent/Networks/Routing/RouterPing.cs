using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>An ICMP echo request or reply.</summary>
/// <param name="Node">the other node's number</param>
/// <param name="Bytes">the packet's size, including the IPv4 header</param>
internal readonly record struct Echo(int Node, int Bytes);

/// <summary>Pings the router namespaces of other nodes, over the path that tasks' packets take.</summary>
internal static class RouterPing
{
    internal const int MinBytes = Headers + 8;

    private const int IpHeader = 20;
    private const int Headers = IpHeader + 8;
    private const int EchoRequestType = 8;
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromMilliseconds(700);

    /// <summary>Concurrent callers share this identifier, and thus their replies, which test the same path.</summary>
    private static readonly ushort EchoId = (ushort)Environment.ProcessId;

    /// <param name="netns">the path of the router's network namespace</param>
    /// <param name="attempts">more than 1 to tolerate packet loss</param>
    /// <returns>the requests that got a reply</returns>
    /// <exception cref="NetworkException">no socket can be opened in the namespace</exception>
    internal static async Task<HashSet<Echo>> SendAsync(
        string netns, IEnumerable<Echo> requests, int attempts, TimeProvider time, CancellationToken ct)
    {
        using var socket = NamespaceThread.OpenSocket(netns, SocketType.Raw);
        socket.DontFragment = true;
        var pending = requests.ToHashSet();
        var replied = new HashSet<Echo>();
        for (var i = 0; i < attempts && pending.Count > 0; i++)
        {
            foreach (var request in pending)
                Send(socket, request);
            await ReceiveRepliesAsync(socket, pending, replied, time, ct);
        }
        return replied;
    }

    private static async Task ReceiveRepliesAsync(
        Socket socket, HashSet<Echo> pending, HashSet<Echo> replied, TimeProvider time, CancellationToken ct)
    {
        using var deadline = new Deadline(ReplyTimeout, time, ct);
        var packet = new byte[ushort.MaxValue];
        try
        {
            while (pending.Count > 0)
            {
                var length = await socket.ReceiveAsync(packet, deadline.Token);
                if (Read(packet.AsSpan(0, length)) is { } echo && pending.Remove(echo))
                    replied.Add(echo);
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The remaining requests have timed out.
        }
    }

    private static void Send(Socket socket, Echo request)
    {
        var message = new byte[request.Bytes - IpHeader];
        message[0] = EchoRequestType;
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(4), EchoId);
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(2), Checksum(message));
        try
        {
            socket.SendTo(message, new IPEndPoint(IPAddress.Parse(OverlayAddresses.NextHop4(request.Node)), 0));
        }
        catch (SocketException)
        {
            // The kernel already considers the node unreachable.
        }
    }

    /// <returns>null unless the packet is an echo reply with this process's identifier</returns>
    private static Echo? Read(ReadOnlySpan<byte> packet)
    {
        var header = packet.Length < Headers ? 0 : (packet[0] & 15) * 4;
        if (header < IpHeader || packet.Length < header + 8)
            return null;
        var isOwnReply = packet[header] == 0 && BinaryPrimitives.ReadUInt16BigEndian(packet[(header + 4)..]) == EchoId;
        // The last two bytes of the source address are the node's number.
        return isOwnReply ? new Echo((packet[14] << 8) | packet[15], packet.Length) : null;
    }

    /// <summary>The Internet checksum of RFC 1071.</summary>
    internal static ushort Checksum(ReadOnlySpan<byte> message)
    {
        var sum = 0;
        for (var i = 0; i < message.Length; i += 2)
            sum += (message[i] << 8) | (i + 1 < message.Length ? message[i + 1] : 0);
        while (sum > ushort.MaxValue)
            sum = (sum & ushort.MaxValue) + (sum >> 16);
        return (ushort)~sum;
    }
}
