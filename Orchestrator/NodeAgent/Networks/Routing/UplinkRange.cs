using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The IPv4 or IPv6 addresses of the veth pair between a host and its router (overlay namespace).</summary>
/// <param name="Block">the prefix that contains all addresses of this record</param>
/// <param name="DnatTargets">DNAT targets in the router: one for each host address on which a port is published</param>
internal sealed record UplinkRange(IPNetwork Block, IPAddress Host, IPAddress Router, IPNetwork DnatTargets)
{
    internal const string FallbackRouter4 = "192.88.99.130";
    internal const string FallbackRouter6 = "fd77:6e5c:91a3::2";

    internal static UplinkRange Default4 { get; } =
        Parse("169.254.77.0/25", OverlayAddresses.Host4, OverlayAddresses.Router4, OverlayAddresses.DnatTargets4);

    internal static UplinkRange Default6 { get; } =
        Parse("fd77::/111", OverlayAddresses.Host6, OverlayAddresses.Router6, OverlayAddresses.DnatTargets6);

    /// <summary>Part of the retired prefix of 6to4 relays, which is neither private nor assigned to anyone.</summary>
    internal static UplinkRange Fallback4 { get; } =
        Parse("192.88.99.128/25", "192.88.99.129", FallbackRouter4, "192.88.99.192/26");

    internal static UplinkRange Fallback6 { get; } =
        Parse("fd77:6e5c:91a3::/111", "fd77:6e5c:91a3::1", FallbackRouter6, "fd77:6e5c:91a3::1:0/112");

    internal static ImmutableArray<UplinkRange> All { get; } = [Default4, Default6, Fallback4, Fallback6];

    internal bool IsIpv6 => Host.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>The SNAT address with which the host forwards trusted proxies' connections to the HTTP proxy.</summary>
    /// <remarks>Differs from <see cref="Host"/>, which is also the source when containers dial their host.</remarks>
    internal IPAddress TrustedSnatAddress => Translate(IPAddress.Parse(IsIpv6 ? "fd77::4" : "169.254.77.4"));

    internal int LinkPrefix => IsIpv6 ? 126 : 30;

    internal static UplinkRange FallbackOf(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetworkV6 ? Fallback6 : Fallback4;

    internal bool IsDnatTarget(IPAddress address) => address.Equals(Router) || DnatTargets.Contains(address);

    /// <summary>Maps an address of the default range to the address at the same offset in this range.</summary>
    internal IPAddress Translate(IPAddress address)
    {
        var bytes = address.GetAddressBytes();
        var from = (IsIpv6 ? Default6 : Default4).Block.BaseAddress.GetAddressBytes();
        var to = Block.BaseAddress.GetAddressBytes();
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] = (byte)(bytes[i] - from[i] + to[i]);
        return new IPAddress(bytes);
    }

    private static UplinkRange Parse(string block, string host, string router, string dnatTargets) =>
        new(IPNetwork.Parse(block), IPAddress.Parse(host), IPAddress.Parse(router), IPNetwork.Parse(dnatTargets));
}
