using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Core.Transport;

public static class ClientAddress
{
    /// <summary>A dual-stack listener reports IPv4 addresses in IPv6 form.</summary>
    public static IPAddress Unmap(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The key for limits per client. An IPv6 client usually controls a whole /64.</summary>
    public static IPAddress LimitKey(IPAddress address)
    {
        address = Unmap(address);
        return address.AddressFamily == AddressFamily.InterNetworkV6
            ? new IPAddress([.. address.GetAddressBytes().AsSpan(0, 8), .. new byte[8]])
            : address;
    }
}
