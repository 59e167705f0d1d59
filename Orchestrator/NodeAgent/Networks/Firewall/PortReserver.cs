using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>Reserves the host ports that are forwarded to tasks, so that a program that binds one later gets
/// EADDRINUSE. A program that already listens on such a port keeps it, but only on its own addresses.</summary>
/// <param name="netns">the path of the host's network namespace; empty for the current one</param>
internal sealed class PortReserver(string netns) : IDisposable
{
    private const int Sctp = 132;

    /// <summary>The host's resolver must be able to start, or restart, after the daemon. This port is therefore bound
    /// only briefly, to find out whether it is taken, and is never forwarded on the resolver's addresses.</summary>
    private const uint Dns = 53;

    /// <summary>The addresses of systemd-resolved.</summary>
    private static readonly ImmutableArray<IPAddress> Resolvers =
        [IPAddress.Parse("127.0.0.53"), IPAddress.Parse("127.0.0.54")];

    /// <summary>The ports that no host program holds, with their bound sockets, which never listen. A socket is null
    /// for the DNS port, for a protocol that the kernel lacks, and if bind failed although no program listens, as when
    /// an outgoing connection uses the port.</summary>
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

        // Socket.Bind would set SO_REUSEADDR, which lets others share a port that has no listener.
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
        _cachedHolders.TryGetValue(port, out var known) ? known : SocketTable.HoldersOf(port);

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
