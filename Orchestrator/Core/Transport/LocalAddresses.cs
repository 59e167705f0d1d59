using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Core.Transport;

/// <summary>SSRF protection: detects host-local and link-local addresses, where services often trust every client.
/// User-supplied addresses must not reach them unless explicitly allowed. Pure.</summary>
public static class LocalAddresses
{
    /// <summary>The NAT64 prefix, which embeds an IPv4 address.</summary>
    private static readonly IPNetwork Nat64 = IPNetwork.Parse("64:ff9b::/96");

    /// <summary>Ranges that mean "this host" or are never routed.</summary>
    private static readonly IPNetwork[] Unrouted =
    [
        IPNetwork.Parse("0.0.0.0/8"), IPNetwork.Parse("240.0.0.0/4"), IPNetwork.Parse("::/96"),
        IPNetwork.Parse("192.88.99.128/25"), IPNetwork.Parse("fd77:6e5c:91a3::/64"), // lead to the node's own router
    ];

    private static readonly IPNetwork LinkLocal = IPNetwork.Parse("169.254.0.0/16");

    private static readonly IPNetwork Multicast = IPNetwork.Parse("224.0.0.0/4");

    /// <param name="own">the host's addresses</param>
    /// <returns>a description such as <c>a loopback address</c>; null if the address is not local</returns>
    public static string? KindOf(IPAddress address, IEnumerable<IPAddress> own)
    {
        var target = Unwrap(address);
        if (IPAddress.IsLoopback(target))
            return "a loopback address";
        if (target.IsIPv6LinkLocal || LinkLocal.Contains(target))
            return "a link-local address";
        if (target.IsIPv6Multicast || Multicast.Contains(target))
            return "a multicast address";
        if (Unrouted.Any(network => network.Contains(target)))
            return "a reserved address";
        return own.Any(ownAddress => Unwrap(ownAddress).Equals(target)) ? "a manager's own address" : null;
    }

    private static IPAddress Unwrap(IPAddress address)
    {
        address = ClientAddress.Unmap(address);
        var isNat64 = address.AddressFamily == AddressFamily.InterNetworkV6 && Nat64.Contains(address);
        return isNat64 ? new IPAddress(address.GetAddressBytes()[^4..]) : address;
    }
}
