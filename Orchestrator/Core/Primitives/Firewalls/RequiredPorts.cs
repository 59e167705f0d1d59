using System.Net;

namespace Orchestrator.Core.Primitives.Firewalls;

/// <summary>The inbound traffic that a node needs.</summary>
/// <param name="Peers">the addresses of the other nodes</param>
public sealed record RequiredPorts(IReadOnlyList<IPAddress> Peers, int DataPort)
{
    /// <summary>Null on a worker.</summary>
    public int? ClusterPort { get; init; }

    /// <summary>If this node has WireGuard, the peers without it. They send to the port after the data port.</summary>
    public IReadOnlyList<IPAddress> UnencryptedPeers { get; init; } = [];
}

/// <param name="Source">null for any source</param>
internal sealed record Inbound(IPAddress? Source, int Port, string Protocol)
{
    /// <param name="ports">such as <c>22</c>, <c>80,443/tcp</c>, <c>1:9/udp</c> or <c>1-9/udp</c></param>
    public bool IsTo(string ports)
    {
        var parts = ports.Split('/');
        return (parts.Length == 1 || parts[1] == Protocol) && parts[0].Split(',').Select(range => range.Split(':', '-'))
            .Any(ends => int.TryParse(ends[0], out var first) && int.TryParse(ends[^1], out var last)
                && first <= Port && Port <= last);
    }

    /// <param name="addresses">an address or a subnet</param>
    public bool IsFrom(string addresses) => Source is null
        || (IPNetwork.TryParse(addresses, out var subnet) && subnet.Contains(Source))
        || (IPAddress.TryParse(addresses, out var address) && address.Equals(Source));
}
