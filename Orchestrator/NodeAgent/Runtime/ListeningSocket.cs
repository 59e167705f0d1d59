using System.Net;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A TCP socket that listens in a task's network namespace.</summary>
/// <param name="IsIpv6Only">it has the option <c>IPV6_V6ONLY</c>; otherwise <c>::</c> also accepts IPv4</param>
public sealed record ListeningSocket(IPEndPoint EndPoint, bool IsIpv6Only = false)
{
    public uint Port => (uint)EndPoint.Port;

    public IPAddress Address => ClientAddress.Unmap(EndPoint.Address);

    public bool IsLoopback => IPAddress.IsLoopback(Address);

    /// <summary>Whether the socket gets the connections to an IPv4 address of the task.</summary>
    public bool Accepts(IPAddress destination) => Address.Equals(destination) || Address.Equals(IPAddress.Any)
        || (Address.Equals(IPAddress.IPv6Any) && !IsIpv6Only);

    public override string ToString() => IsIpv6Only && !IsLoopback ? $"{EndPoint} (IPv6 only)" : $"{EndPoint}";
}
