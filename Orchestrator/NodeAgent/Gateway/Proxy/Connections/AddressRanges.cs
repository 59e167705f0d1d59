using System.Net;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

internal sealed class AddressRanges(ImmutableArray<string> ranges)
{
    private readonly IPNetwork[] _ranges = [.. ranges.Select(range => IPNetwork.Parse(range))];

    public bool Contains(IPAddress address)
    {
        foreach (var range in _ranges)
            if (range.Contains(address))
                return true;
        return false;
    }
}
