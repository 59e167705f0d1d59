using System.Net;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The task or standalone container (one started with <c>docker run</c>) that sent a DNS query.</summary>
/// <param name="Networks">in search order; empty for an unknown client</param>
/// <param name="Client">its upstream settings, such as <c>--dns</c>; null if it uses the host's name servers</param>
/// <param name="Namespace">its network namespace; null if unknown or not needed</param>
internal sealed record DnsOrigin(NamedNetwork[] Networks, DnsClient? Client, ClientNamespace? Namespace)
{
    /// <summary>The task's own stack, name and service; null unless some names resolve differently for it.</summary>
    internal DnsCaller? Caller { get; init; }

    /// <summary>Queries could leak data out of an internal network, so an unknown client counts as internal.</summary>
    internal bool IsInternal => Networks.All(network => network.Internal);

    internal static DnsOrigin Of(DnsTable table, IPAddress clientIp, Func<IPAddress, ClientNamespace?> namespaceOf)
    {
        var networkNumbersByIp = table.Askers;
        var upstreamSettings = table.Clients.GetValueOrDefault(clientIp.ToString());
        var netns = upstreamSettings is null ? null : namespaceOf(clientIp);
        // A standalone container joins each network separately, so its addresses are found through its namespace.
        var isStandalone = upstreamSettings is { IsGuest: true };
        var networks = isStandalone && netns is not null
            ? netns.Addresses.SelectMany(NetworksOf).OrderBy(network => network.Name, StringComparer.Ordinal)
            : NetworksOf(clientIp);
        var taskIdentity = table.Callers.GetValueOrDefault(clientIp.ToString());
        return new DnsOrigin([.. networks], upstreamSettings, netns) { Caller = taskIdentity };

        IEnumerable<NamedNetwork> NetworksOf(IPAddress address) =>
            networkNumbersByIp.GetValueOrDefault(address.ToString(), [])
                .Select(number => table.Networks.GetValueOrDefault(number)).OfType<NamedNetwork>();
    }
}
