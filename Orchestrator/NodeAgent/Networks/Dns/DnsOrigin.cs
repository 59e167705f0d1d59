using System.Net;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The sender of a DNS query: a task, or a standalone container started with <c>docker run</c>.</summary>
/// <param name="Networks">the DNS zones of its networks, in search order; empty for an unknown sender</param>
/// <param name="Client">its upstream settings, such as <c>--dns</c>; null if it uses the host's name servers</param>
/// <param name="Namespace">its network namespace; null if unknown or not needed</param>
internal sealed record DnsOrigin(DnsZone[] Networks, DnsForwarding? Client, ClientNamespace? Namespace)
{
    /// <summary>The task's identity for split-horizon DNS; null unless some names resolve differently for it.</summary>
    internal DnsIdentity? Caller { get; init; }

    /// <summary>The query comes from one of the task's health checks or probes.</summary>
    internal bool IsCheck { get; init; }

    /// <summary>Queries could leak data out of an internal network, so an unknown sender counts as internal.</summary>
    internal bool IsInternal => Networks.All(network => network.Internal);

    internal static DnsOrigin Of(DnsTable table, IPAddress clientIp, Func<IPAddress, ClientNamespace?> namespaceOf)
    {
        var upstreamSettings = table.UpstreamsByIp.GetValueOrDefault(clientIp.ToString());
        var netns = upstreamSettings is null ? null : namespaceOf(clientIp);
        // A standalone container joins each network separately, so its addresses are found through its namespace.
        var zones = upstreamSettings is { IsStandalone: true } && netns is not null
            ? netns.Addresses.SelectMany(ZonesVisibleTo).OrderBy(zone => zone.Name, StringComparer.Ordinal)
            : ZonesVisibleTo(clientIp);
        var taskIdentity = table.TasksByIp.GetValueOrDefault(clientIp.ToString());
        return new DnsOrigin([.. zones], upstreamSettings, netns) { Caller = taskIdentity };

        IEnumerable<DnsZone> ZonesVisibleTo(IPAddress address)
        {
            var networkNumbers = table.ZonesByIp.GetValueOrDefault(address.ToString(), []);
            return networkNumbers.Select(number => table.Zones.GetValueOrDefault(number)).OfType<DnsZone>();
        }
    }
}
