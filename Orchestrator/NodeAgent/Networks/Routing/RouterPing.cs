using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>A packet of this length, there and back.</summary>
/// <param name="Node">number of the other node</param>
/// <param name="Bytes">with the IPv4 header</param>
internal readonly record struct Echo(int Node, int Bytes);

/// <summary>Asks the routers of other nodes, on the way that packets of tasks take.</summary>
internal static class RouterPing
{
    internal const int Shortest = Headers + 8;

    private const int IpHeader = 20;
    private const int Headers = IpHeader + 8;
    private const int Request = 8;
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(700);

    /// <summary>Answers to two askers at once count for both: it is the same way.</summary>
    private static readonly ushort Asker = (ushort)Environment.ProcessId;

    /// <param name="space">path of the router's namespace</param>
    /// <param name="tries">more than one where a single packet that is lost must not count</param>
    /// <returns>those that were answered</returns>
    /// <exception cref="NetworkException">nothing can be sent there</exception>
    internal static async Task<HashSet<Echo>> AskAsync(
        string space, IEnumerable<Echo> questions, int tries, TimeProvider time, CancellationToken ct)
    {
        using var socket = NamespaceThread.OpenSocket(space, SocketType.Raw);
        socket.DontFragment = true;
        var open = questions.ToHashSet();
        var answered = new HashSet<Echo>();
        for (var i = 0; i < tries && open.Count > 0; i++)
        {
            foreach (var question in open)
                Send(socket, question);
            await HearAsync(socket, open, answered, time, ct);
        }
        return answered;
    }

    /// <summary>Until nothing is open, or for as long as an answer may take.</summary>
    private static async Task HearAsync(
        Socket socket, HashSet<Echo> open, HashSet<Echo> answered, TimeProvider time, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        var packet = new byte[ushort.MaxValue];
        try
        {
            while (open.Count > 0)
            {
                var length = await socket.ReceiveAsync(packet, either.Token);
                if (Read(packet.AsSpan(0, length)) is { } echo && open.Remove(echo))
                    answered.Add(echo);
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // Whoever has not answered by now does not.
        }
    }

    private static void Send(Socket socket, Echo question)
    {
        var message = new byte[question.Bytes - IpHeader];
        message[0] = Request;
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(4), Asker);
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(2), Checksum(message));
        try
        {
            socket.SendTo(message, new IPEndPoint(IPAddress.Parse(OverlayAddresses.Hop4(question.Node)), 0));
        }
        catch (SocketException)
        {
            // The kernel knows already that it does not get there.
        }
    }

    /// <returns>null for what is no answer to us</returns>
    private static Echo? Read(ReadOnlySpan<byte> packet)
    {
        var header = packet.Length < Headers ? 0 : (packet[0] & 15) * 4;
        return header >= IpHeader && packet.Length >= header + 8 && packet[header] == 0
            && BinaryPrimitives.ReadUInt16BigEndian(packet[(header + 4)..]) == Asker
            ? new Echo((packet[14] << 8) | packet[15], packet.Length)
            : null;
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
