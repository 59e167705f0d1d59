using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

internal sealed class RemoteClient(IPAddress address)
{
    public IPAddress Address { get; } = ClientAddress.Unmap(address);

    public string Text => field ??= Address.ToString();

    /// <summary>The key for per-client limits. One IPv6 client controls a whole /64 prefix.</summary>
    public string Key => field ??= Address.AddressFamily == AddressFamily.InterNetwork
        ? Text
        : Convert.ToHexString(Address.GetAddressBytes(), 0, 8);

    /// <param name="text">an address, with or without a port</param>
    public static RemoteClient? Parse(ReadOnlySpan<char> text) =>
        IPEndPoint.TryParse(text, out var endpoint) ? new RemoteClient(endpoint.Address) : null;
}
