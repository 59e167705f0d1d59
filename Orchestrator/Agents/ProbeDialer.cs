using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Networking.Linux;

namespace Orchestrator.Agents;

/// <summary>Connects to a port of a task from within the task's network namespace.</summary>
/// <param name="Address">tried first: where the task listens for others</param>
internal sealed record ProbeDialer(int Pid, IPAddress Address)
{
    private const string Listening = "0A";

    /// <summary>Also reaches a server that is bound to only one other address, such as loopback.</summary>
    public async Task<Socket> ConnectAsync(int port, CancellationToken ct)
    {
        try
        {
            return await ConnectAsync(Address, port, ct);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            if (OtherListener(port) is not { } other)
                throw;
            return await ConnectAsync(other, port, ct);
        }
    }

    /// <summary>A handler without proxy, cookies and redirects, for one probe.</summary>
    public SocketsHttpHandler CreateHandler() => new()
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        UseCookies = false,
        ConnectCallback = async (context, ct) =>
            new NetworkStream(await ConnectAsync(context.DnsEndPoint.Port, ct), ownsSocket: true),
    };

    /// <param name="table">lines of <c>/proc/PID/net/tcp</c> and <c>tcp6</c></param>
    /// <returns>for each listener on the port, an address that reaches it</returns>
    public static IEnumerable<IPAddress> ListenersIn(IEnumerable<string> table, int port)
    {
        var suffix = ":" + port.ToString("X4", CultureInfo.InvariantCulture);
        foreach (var line in table)
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var local, _, Listening, ..]
                && local.EndsWith(suffix, StringComparison.Ordinal))
                yield return Reachable(Parse(local[..^suffix.Length]));
    }

    /// <summary>The kernel prints 32-bit words in the host's byte order.</summary>
    private static IPAddress Parse(string hex) => new(hex.Chunk(8).SelectMany(word =>
        BitConverter.GetBytes(uint.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture))).ToArray());

    private static IPAddress Reachable(IPAddress bound) =>
        bound.IsIPv4MappedToIPv6 ? bound.MapToIPv4()
        : bound.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback
        : bound.Equals(IPAddress.Any) ? IPAddress.Loopback
        : bound;

    private IPAddress? OtherListener(int port)
    {
        try
        {
            string[] tables = [$"/proc/{Pid}/net/tcp", $"/proc/{Pid}/net/tcp6"];
            return ListenersIn(tables.Where(File.Exists).SelectMany(File.ReadLines), port)
                .FirstOrDefault(address => !address.Equals(Address));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private async Task<Socket> ConnectAsync(IPAddress address, int port, CancellationToken ct)
    {
        var socket = OpenSocket(address.AddressFamily);
        try
        {
            await socket.ConnectAsync(new IPEndPoint(address, port), ct);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private Socket OpenSocket(AddressFamily family)
    {
        var path = $"/proc/{Pid}/ns/net";
        // Our own namespace is not entered, so a daemon that is not root can probe it.
        var space = new FileInfo(path).LinkTarget == new FileInfo("/proc/self/ns/net").LinkTarget ? "" : path;
        if (family == AddressFamily.InterNetwork)
            return NamespaceThread.OpenSocket(space, SocketType.Stream);
        // The IPv4 attempt has started the framework's socket threads, so none can inherit this namespace.
        Socket? socket = null;
        NamespaceThread.Run(space, () => socket = new Socket(family, SocketType.Stream, ProtocolType.Tcp));
        return socket!;
    }
}
