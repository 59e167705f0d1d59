using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Parses the IP addresses that the managers send as text, and names their version for nftables.</summary>
internal static class IpAddresses
{
    internal static IPAddress? ParseOrNull(string? text) => IPAddress.TryParse(text, out var address) ? address : null;

    internal static IEnumerable<IPAddress> Ips(this NetworkAddress address) =>
        new[] { ParseOrNull(address.Address), ParseOrNull(address.Address6) }.OfType<IPAddress>();

    internal static IEnumerable<IPAddress> Ips(this IEnumerable<NetworkAddress> addresses) => addresses.SelectMany(Ips);

    /// <returns>4 or 6, which is the suffix in the names of nftables sets</returns>
    internal static int Version(this IPAddress ip) => ip.AddressFamily == AddressFamily.InterNetworkV6 ? 6 : 4;

    internal static string NftKeyword(this IPAddress ip) => ip.Version() == 4 ? "ip" : "ip6";
}
