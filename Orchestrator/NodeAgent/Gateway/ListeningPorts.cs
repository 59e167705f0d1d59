using System.Globalization;
using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Finds the listening TCP ports and their connections in the network namespace of a process.</summary>
/// <remarks>A <c>table</c> parameter holds the lines of <c>/proc/PID/net/tcp</c> and <c>tcp6</c>.</remarks>
internal static class ListeningPorts
{
    /// <summary>TCP states, as <c>/proc/net/tcp</c> shows them.</summary>
    private const string Listening = "0A";
    private const string Established = "01";
    private const string SynReceived = "03";
    private const string CloseWait = "08";

    /// <summary>Empty send and receive queues. For a listening socket, an empty accept queue.</summary>
    private const string EmptyQueues = "00000000:00000000";
    private const string OnlyFinToSend = "00000001:"; // the FIN counts as one byte of the send queue
    private const string Ipv4Mapped = "0000000000000000FFFF0000";
    private const string Ipv6Loopback = "00000000000000000000000001000000";

    /// <summary>
    /// FIN_WAIT1, LAST_ACK and CLOSING: the program has closed the socket, but the kernel has yet to deliver the rest
    /// of the response. It cannot do that once the task's interface is removed.
    /// </summary>
    private static readonly ImmutableArray<string> Closing = ["04", "09", "0B"];

    /// <summary>ESTABLISHED, SYN_RECV, CLOSE_WAIT and the closing states: a client may still wait for data.</summary>
    private static readonly ImmutableArray<string> Open = [Established, SynReceived, CloseWait, .. Closing];

    /// <returns>empty if the process has exited; null if this daemon lacks permission to check</returns>
    public static ImmutableArray<ListeningSocket>? SocketsOf(int pid)
    {
        if (TcpListeners.In($"/proc/{pid}/ns/net") is { } listeners)
            return [.. listeners];
        return ReadTable(pid) is { } table ? [.. SocketsIn(table)] : null;
    }

    /// <returns>empty if the process has exited, or if this daemon lacks permission to check</returns>
    public static IEnumerable<uint> Of(int pid) => BeyondLoopback(SocketsOf(pid) ?? []);

    public static IEnumerable<uint> BeyondLoopback(IEnumerable<ListeningSocket> sockets) =>
        sockets.Where(socket => !socket.IsLoopback).Select(socket => socket.Port).Distinct();

    /// <summary>Only connections to a listener count, and it is much cheaper to find that there is none.</summary>
    /// <returns>empty if the process has exited or does not listen, or if this daemon lacks permission</returns>
    public static IReadOnlyCollection<string> TableOf(int pid) =>
        TcpListeners.In($"/proc/{pid}/ns/net") is { } listeners && listeners.TrueForAll(one => one.IsLoopback)
            ? []
            : ReadTable(pid) ?? [];

    /// <param name="onlyUnserved">count only connections that are not accepted yet, or have queued data</param>
    public static bool AreInUse(IReadOnlyCollection<string> table, bool onlyUnserved)
    {
        var ports = onlyUnserved ? PortsOf(table, IsUnserved) : PortsOf(table, (state, _) => Open.Contains(state));
        return ports.Any(ListeningIn(table).ToHashSet().Contains);
    }

    /// <summary>The remote addresses of open proxy connections. Each of them carries a request, because proxies close
    /// their idle connections before a task stops.</summary>
    public static IEnumerable<string> ProxiedRequestsIn(IReadOnlyCollection<string> table)
    {
        var listening = ListeningIn(table).ToHashSet();
        return table.Where(line => IsFromProxy(line) && PortsOf([line], IsRequest).Any(listening.Contains))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2]); // the remote address

        static bool IsRequest(string state, string queues) => state == Established || IsUnserved(state, queues);
    }

    public static IEnumerable<uint> ListeningIn(IEnumerable<string> table) =>
        PortsOf(table, (state, _) => state == Listening);

    /// <summary>The table does not show which sockets are IPv6-only, so none counts as such.</summary>
    public static IEnumerable<ListeningSocket> SocketsIn(IEnumerable<string> table)
    {
        foreach (var line in table)
        {
            if (line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries)
                is not [_, var address, var port, _, _, Listening, ..])
                continue;
            // The kernel reverses the bytes of each 32-bit word.
            byte[] bytes = [.. Convert.FromHexString(address).Chunk(4).SelectMany(Enumerable.Reverse)];
            yield return new(
                new(new IPAddress(bytes), int.Parse(port, NumberStyles.HexNumber, CultureInfo.InvariantCulture)));
        }
    }

    /// <summary>Matches ::1 and 127.x.x.x, in the kernel's reversed byte order.</summary>
    private static bool IsLoopback(string address) =>
        address.Replace(Ipv4Mapped, "", StringComparison.Ordinal) is Ipv6Loopback or [_, _, _, _, _, _, '7', 'F'];

    /// <summary>Proxies connect from 169.254.0.0/18. The kernel writes an address in hex with its bytes reversed, so
    /// 169.254.1.2 is 0201FEA9.</summary>
    private static bool IsFromProxy(string line) =>
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, var remote, ..]
        && remote.Split(':')[0].Replace(Ipv4Mapped, "", StringComparison.Ordinal)
            is [_, _, >= '0' and <= '3', _, 'F', 'E', 'A', '9']; // any byte, 0 to 63, 254, 169

    /// <summary>Whether a connection waits to be accepted or has queued data.</summary>
    private static bool IsUnserved(string state, string queues)
    {
        if (Closing.Contains(state)) // a queued FIN alone does not count, because a dead client never acknowledges it
            return !queues.StartsWith(OnlyFinToSend, StringComparison.Ordinal);
        var hasQueuedData = queues != EmptyQueues && (state == Listening || Open.Contains(state));
        return state == SynReceived || hasQueuedData;
    }

    /// <summary>The local ports of the sockets whose state and queues pass the filter. Always omits loopback sockets,
    /// and the connections that a proxy has closed, because it expects no response on them.</summary>
    private static IEnumerable<uint> PortsOf(IEnumerable<string> table, Func<string, string, bool> filter)
    {
        foreach (var line in table)
        {
            var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (fields is not [_, var local, _, var state, var queues, ..])
                continue;
            if (!filter(state, queues) || (state == CloseWait && IsFromProxy(line)))
                continue;
            if (local.Split(':') is [var address, var port] && !IsLoopback(address))
                yield return uint.Parse(port, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        }
    }

    /// <returns>empty if the process has exited; null if this daemon lacks permission</returns>
    private static List<string>? ReadTable(int pid)
    {
        try
        {
            var lines = new List<string>();
            foreach (var path in new[] { $"/proc/{pid}/net/tcp", $"/proc/{pid}/net/tcp6" })
                if (File.Exists(path))
                    lines.AddRange(File.ReadLines(path));
            return lines;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
        catch (IOException)
        {
            return [];
        }
    }
}
