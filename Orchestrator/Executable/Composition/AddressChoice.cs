using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Orchestrator.Executable.Configuration;

namespace Orchestrator.Executable.Composition;

/// <param name="Listen">port 0 selects any free port</param>
/// <param name="Advertise">port 0 means the listening port</param>
internal sealed record AddressChoice(IPEndPoint Listen, IPEndPoint Advertise)
{
    /// <param name="listen">as the user wrote it; empty = <paramref name="defaultListen"/></param>
    /// <param name="advertise">an address, address:port or interface; empty = the host's only address</param>
    /// <exception cref="FormatException">an address is malformed, or the user must specify one</exception>
    public static AddressChoice From(
        string listen, string advertise, IPEndPoint defaultListen, IReadOnlyList<HostAddress> host)
    {
        var listenOn = ResolveListen(listen, defaultListen, host);
        if (advertise.Length > 0)
            return new AddressChoice(listenOn, Resolve(advertise, listenOn.Port, host, "--advertise-addr"));
        return AdvertisingListener(listenOn, () => SoleAddress(host));
    }

    /// <exception cref="FormatException"><paramref name="listen"/> is malformed</exception>
    public static IPEndPoint ResolveListen(string listen, IPEndPoint defaultListen, IReadOnlyList<HostAddress> host) =>
        IsExplicit(listen) ? Resolve(listen, Defaults.ClusterPort, host, "--listen-addr") : defaultListen;

    public static bool IsWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>Resolves the data path address: the local IP to which other nodes send overlay traffic.</summary>
    /// <param name="text">an address or an interface; empty = as the managers see this host</param>
    /// <exception cref="FormatException">this host has no such address</exception>
    public static string DataAddress(string text, IReadOnlyList<HostAddress> host)
    {
        if (text.Length == 0)
            return "";
        var address = IPAddress.TryParse(text, out var parsed) ? parsed : null;
        if (address is not null && IPAddress.IsLoopback(address))
            return address.ToString();
        return host.FirstOrDefault(own => own.Interface == text || own.Address.Equals(address))?.Address.ToString()
            ?? throw new FormatException($"--data-path-addr '{text}': expected an address of this host, or an "
                + "interface that is up: "
                + string.Join(", ", host.Select(own => $"{own.Address} on {own.Interface}")));
    }

    /// <summary>Advertises the source address that this host uses to reach the cluster.</summary>
    /// <param name="manager">another host of the cluster</param>
    /// <exception cref="FormatException"><paramref name="listen"/> is malformed</exception>
    /// <exception cref="SocketException">there is no route to the manager</exception>
    public static AddressChoice FromRouteTo(
        IPEndPoint manager, string listen, IPEndPoint defaultListen, IReadOnlyList<HostAddress> host) =>
        AdvertisingListener(ResolveListen(listen, defaultListen, host), () => SourceOf(manager));

    private static AddressChoice AdvertisingListener(IPEndPoint listen, Func<IPAddress> insteadOfWildcard) =>
        new(listen, IsWildcard(listen.Address) ? new IPEndPoint(insteadOfWildcard(), listen.Port) : listen);

    private static IPAddress SourceOf(IPEndPoint remote)
    {
        // Connecting a datagram socket sends nothing; it only performs a route lookup.
        using var socket = new Socket(remote.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(remote);
        return ((IPEndPoint)socket.LocalEndPoint!).Address;
    }

    /// <summary>The address from which this host reaches <c>ip:port</c>; null without a route.</summary>
    public static string? SourceTowards(string target)
    {
        if (!IPEndPoint.TryParse(target, out var remote))
            return null;
        try
        {
            return SourceOf(remote).ToString();
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>False for the docker CLI's default value, so that the daemon's own setting applies.</summary>
    public static bool IsExplicit(string listen) => listen.Length > 0 && listen != $"0.0.0.0:{Defaults.ClusterPort}";

    /// <summary>The <c>ip:port</c> at which other hosts reach this one.</summary>
    /// <param name="listening">the bound endpoint, with the actual port</param>
    public string AdvertisedFrom(IPEndPoint listening) =>
        new IPEndPoint(Advertise.Address, Advertise.Port == 0 ? listening.Port : Advertise.Port).ToString();

    public static IReadOnlyList<HostAddress> OfThisHost() =>
    [
        .. NetworkInterface.GetAllNetworkInterfaces()
            .Where(nic => nic.OperationalStatus == OperationalStatus.Up)
            .SelectMany(nic => nic.GetIPProperties().UnicastAddresses
                .Select(unicast => new HostAddress(nic.Name, unicast.Address)))
            .Where(address => !IPAddress.IsLoopback(address.Address) && !address.Address.IsIPv6LinkLocal)
            .OrderBy(address => address.Address.AddressFamily == AddressFamily.InterNetwork ? 0 : 1),
    ];

    private static IPEndPoint Resolve(string text, int defaultPort, IReadOnlyList<HostAddress> host, string flag)
    {
        if (host.FirstOrDefault(address => address.Interface == text) is { } nic)
            return new IPEndPoint(nic.Address, defaultPort);
        return OptionValues.EndPoint(
            text, defaultPort, $"{flag} '{text}': expected IP, IP:PORT, or the name of a network interface that is up");
    }

    private static IPAddress SoleAddress(IReadOnlyList<HostAddress> host)
    {
        var candidates = host
            .Where(address =>
                address.Address.AddressFamily == AddressFamily.InterNetwork && !IsContainerBridge(address.Interface))
            .ToArray();
        return candidates switch
        {
            [var only] => only.Address,
            [] => throw new FormatException(
                "this host has no address that other hosts can reach: specify one with --advertise-addr"),
            _ => throw new FormatException("this host has several addresses: choose one with --advertise-addr ("
                + string.Join(", ", candidates.Select(address => $"{address.Address} on {address.Interface}")) + ")"),
        };
    }

    private static bool IsContainerBridge(string name) =>
        name.StartsWith("docker", StringComparison.Ordinal) || name.StartsWith("br-", StringComparison.Ordinal)
        || name.StartsWith("veth", StringComparison.Ordinal);
}

internal sealed record HostAddress(string Interface, IPAddress Address);
