using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>Reserves the host ports that are forwarded to tasks, so that a program that binds one later gets
/// EADDRINUSE. A program that already listens on such a port keeps it, but only on its own addresses.</summary>
/// <param name="netns">the path of the host's network namespace; empty for the current one</param>
internal sealed class PortReserver(string netns) : IDisposable
{
    private const int Sctp = 132;

    /// <summary>Never reserved: the host's resolver must be able to start, or restart, after the daemon.</summary>
    private const uint Dns = 53;

    /// <summary>The addresses of systemd-resolved.</summary>
    private static readonly ImmutableArray<IPAddress> Resolvers =
        [IPAddress.Parse("127.0.0.53"), IPAddress.Parse("127.0.0.54")];

    /// <summary>The sockets never listen. Null if unbound, as for DNS or an outgoing connection's port.</summary>
    private readonly Dictionary<LocalPortKey, Socket?> _reserved = [];

    /// <summary>Caches the programs that hold ports, because finding them scans all processes.</summary>
    private Dictionary<LocalPortKey, ImmutableArray<PortHolder>> _cachedHolders = [];

    /// <summary>The addresses that are left to the host's resolver, whether or not it is running.</summary>
    internal static IEnumerable<LocalPortKey> ResolverPortsOf(LocalPortKey port) =>
        port is { Number: Dns, Address: null } ? Resolvers.Select(address => port with { Address = address }) : [];

    /// <summary>Reserves the given ports, and releases all others.</summary>
    /// <param name="refresh">discard the cache of port holders</param>
    /// <returns>the ports that host programs hold, on all or on specific addresses, with the program's name</returns>
    internal IReadOnlyDictionary<LocalPortKey, string> Reserve(IReadOnlyCollection<LocalPortKey> desired, bool refresh)
    {
        if (refresh)
            _cachedHolders = [];
        // The DNS port is not bound, so a program may have taken it. A refresh therefore checks it again.
        var kept = desired.Where(port => !refresh || port.Number != Dns);
        foreach (var port in _reserved.Keys.Except(kept).ToArray())
            if (_reserved.Remove(port, out var socket))
                socket?.Dispose();
        var missing = desired.Where(port => !_reserved.ContainsKey(port)).Distinct().ToArray();
        var taken = new Dictionary<LocalPortKey, ImmutableArray<PortHolder>>();
        if (missing.Length > 0)
            NamespaceThread.Run(netns, () =>
            {
                foreach (var port in missing)
                    if (TryReserve(port) is { IsEmpty: false } holders)
                        taken[port] = holders;
            });
        _cachedHolders = taken;
        return taken.Values.SelectMany(holders => holders).DistinctBy(holder => holder.Port)
            .ToDictionary(holder => holder.Port, holder => holder.Program);
    }

    public void Dispose() => Reserve([], refresh: false);

    /// <returns>the programs that hold the port; empty if it is available to tasks</returns>
    private ImmutableArray<PortHolder> TryReserve(LocalPortKey port)
    {
        Socket socket;
        try
        {
            socket = Open(port.Protocol);
        }
        catch (SocketException)
        {
            // If the kernel lacks the protocol, no program can hold the port.
            _reserved[port] = null;
            return [];
        }

        // Not Socket.Bind, which lets others share a port that has no listener.
        var address = socket.AddressFamily == AddressFamily.InterNetwork
            ? port.Address ?? IPAddress.Any
            : (port.Address ?? IPAddress.IPv6Any).MapToIPv6();
        var endpoint = new IPEndPoint(address, (int)port.Number).Serialize();
        var error = LibC.bind(socket.SafeHandle, endpoint.Buffer.Span, endpoint.Size) == 0 ? 0 : Errno.Last;
        if (error == 0 && port.Number != Dns)
        {
            _reserved[port] = socket;
            return [];
        }
        socket.Dispose();
        var holders = error == Errno.EADDRINUSE ? CachedHoldersOf(port) : [];
        if (holders.IsEmpty)
            _reserved[port] = null;
        return holders;
    }

    private ImmutableArray<PortHolder> CachedHoldersOf(LocalPortKey port) =>
        _cachedHolders.TryGetValue(port, out var known) ? known : SocketTable.Read().HoldersOf(port);

    private static Socket Open(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Tcp => DualStackSocket(SocketType.Stream, ProtocolType.Tcp),
        PortProtocol.Udp => DualStackSocket(SocketType.Dgram, ProtocolType.Udp),
        PortProtocol.Sctp => DualStackSocket(SocketType.Stream, (ProtocolType)Sctp),
    };

    private static Socket DualStackSocket(SocketType type, ProtocolType protocol) => Socket.OSSupportsIPv6
        ? new(AddressFamily.InterNetworkV6, type, protocol) { DualMode = true }
        : new(AddressFamily.InterNetwork, type, protocol);
}

/// <summary>A program of the host that listens on a port.</summary>
internal sealed record PortHolder(LocalPortKey Port, string Program);

/// <summary>The sockets of the calling thread's network namespace, read from <c>/proc</c>.</summary>
internal sealed class SocketTable
{
    private const string Listening = "0A";
    private const string Unconnected = "07";
    private const string Unknown = "another program";

    private readonly List<SocketEntry> _entries = [];

    internal static SocketTable Read()
    {
        var table = new SocketTable();
        foreach (var protocol in new[] { PortProtocol.Tcp, PortProtocol.Udp })
        {
            var ipv4 = $"/proc/thread-self/net/{ProtocolName.Of(protocol)}";
            foreach (var path in new[] { ipv4, ipv4 + "6" }.Where(File.Exists))
                table.Add(protocol, File.ReadLines(path));
        }
        return table;
    }

    /// <returns>empty if only outgoing connections use the port</returns>
    internal ImmutableArray<PortHolder> HoldersOf(LocalPortKey port)
    {
        var users = _entries.Where(entry => entry.Protocol == port.Protocol && entry.Port == port.Number).ToArray();
        if (users.Length == 0)
            return [new PortHolder(port, Unknown)];
        var servers = users.Where(entry => entry.State is Listening or Unconnected)
            .Select(entry => (Address: AddressOf(entry.Address), entry.Inode)).DistinctBy(server => server.Address);
        return
        [
            .. from server in servers
               where port.Address is null || server.Address is null || server.Address.Equals(port.Address)
               select new PortHolder(
                   port with { Address = port.Address ?? server.Address }, NameOf(server.Inode) ?? Unknown),
        ];
    }

    /// <param name="hex">32-bit words in the host's byte order</param>
    /// <returns>null for the wildcard address</returns>
    private static IPAddress? AddressOf(string hex)
    {
        var address = new IPAddress(hex.Chunk(8).SelectMany(word =>
            BitConverter.GetBytes(uint.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture))).ToArray());
        address = ClientAddress.Unmap(address);
        return address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any) ? null : address;
    }

    /// <param name="lines">a file such as <c>/proc/net/tcp</c>, including its header line</param>
    private void Add(PortProtocol protocol, IEnumerable<string> lines)
    {
        foreach (var line in lines.Skip(1))
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var local, _, var state, _, _, _, _, _,
                var inode, ..] && local.Split(':') is [var address, var port])
                _entries.Add(new SocketEntry(
                    protocol, address, uint.Parse(port, NumberStyles.HexNumber, CultureInfo.InvariantCulture), state,
                    inode));
    }

    /// <returns><c>nginx (812)</c></returns>
    private static string? NameOf(string inode)
    {
        foreach (var process in Directory.EnumerateDirectories("/proc"))
            if (int.TryParse(Path.GetFileName(process), out var pid)
                && NameOf(process, $"socket:[{inode}]") is { } name)
                return $"{name} ({pid})";
        return null;
    }

    /// <returns>null when the process does not have the socket</returns>
    private static string? NameOf(string process, string socket)
    {
        try
        {
            return Directory.EnumerateFiles($"{process}/fd").Any(file => new FileInfo(file).LinkTarget == socket)
                ? File.ReadAllText($"{process}/comm").Trim()
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // the process has just exited
        }
    }

    private sealed record SocketEntry(PortProtocol Protocol, string Address, uint Port, string State, string Inode);
}
