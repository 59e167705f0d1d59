using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

internal sealed class RemoteClient
{
    public RemoteClient(IPAddress address)
    {
        Address = Plain(address);
        Text = Address.ToString();
    }

    public IPAddress Address { get; }

    public string Text { get; }

    /// <summary>The key for per-client limits. One IPv6 client controls a whole /64 prefix.</summary>
    public string Key => field ??= Address.AddressFamily == AddressFamily.InterNetwork
        ? Text
        : Convert.ToHexString(Address.GetAddressBytes(), 0, 8);

    /// <param name="text">an address, with or without a port</param>
    public static RemoteClient? Parse(ReadOnlySpan<char> text) =>
        IPEndPoint.TryParse(text, out var endpoint) ? new RemoteClient(endpoint.Address) : null;

    /// <summary>Unmaps the <c>::ffff:a.b.c.d</c> form in which a dual-stack listener reports IPv4 addresses.</summary>
    public static IPAddress Plain(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
