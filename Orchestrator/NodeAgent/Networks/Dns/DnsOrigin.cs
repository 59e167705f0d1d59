using System.Net;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The sender of a DNS query: a task, or a standalone container started with <c>docker run</c>.</summary>
/// <param name="Networks">the DNS zones of its networks, in search order; empty for an unknown sender</param>
/// <param name="Client">its upstream settings, such as <c>--dns</c>; null if it uses the host's name servers</param>
/// <param name="Namespace">its network namespace; null if unknown or not needed</param>
internal sealed record DnsOrigin(NamedNetwork[] Networks, DnsClient? Client, ClientNamespace? Namespace)
{
    /// <summary>The task's identity for split-horizon DNS; null unless some names resolve differently for it.</summary>
    internal DnsCaller? Caller { get; init; }

    /// <summary>Queries could leak data out of an internal network, so an unknown sender counts as internal.</summary>
    internal bool IsInternal => Networks.All(network => network.Internal);

    internal static DnsOrigin Of(DnsTable table, IPAddress clientIp, Func<IPAddress, ClientNamespace?> namespaceOf)
    {
        var upstreamSettings = table.Clients.GetValueOrDefault(clientIp.ToString());
        var netns = upstreamSettings is null ? null : namespaceOf(clientIp);
        // A standalone container joins each network separately, so its addresses are found through its namespace.
        var isStandaloneContainer = upstreamSettings is { IsGuest: true };
        var zones = isStandaloneContainer && netns is not null
            ? netns.Addresses.SelectMany(ZonesVisibleTo).OrderBy(zone => zone.Name, StringComparer.Ordinal)
            : ZonesVisibleTo(clientIp);
        var taskIdentity = table.Callers.GetValueOrDefault(clientIp.ToString());
        return new DnsOrigin([.. zones], upstreamSettings, netns) { Caller = taskIdentity };

        IEnumerable<NamedNetwork> ZonesVisibleTo(IPAddress address)
        {
            var networkNumbers = table.Askers.GetValueOrDefault(address.ToString(), []);
            return networkNumbers.Select(number => table.Networks.GetValueOrDefault(number)).OfType<NamedNetwork>();
        }
    }
}
