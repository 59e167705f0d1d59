using System.Net;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The task or standalone container (one started with <c>docker run</c>) that sent a DNS query.</summary>
/// <param name="Networks">in search order; empty for an unknown sender</param>
/// <param name="Client">its upstream settings, such as <c>--dns</c>; null if it uses the host's name servers</param>
/// <param name="Namespace">its network namespace; null if unknown or not needed</param>
internal sealed record DnsOrigin(NamedNetwork[] Networks, DnsClient? Client, ClientNamespace? Namespace)
{
    /// <summary>The task's own stack, name and service; null unless some names resolve differently for it.</summary>
    internal DnsCaller? Caller { get; init; }

    /// <summary>Queries could leak data out of an internal network, so an unknown sender counts as internal.</summary>
    internal bool IsInternal => Networks.All(network => network.Internal);

    internal static DnsOrigin Of(DnsTable table, IPAddress sender, Func<IPAddress, ClientNamespace?> namespaceOf)
    {
        var upstreamSettings = table.Clients.GetValueOrDefault(sender.ToString());
        var netns = upstreamSettings is null ? null : namespaceOf(sender);

        // A standalone container joins each network separately, so its addresses are found through its namespace.
        var isStandalone = upstreamSettings is { IsGuest: true };
        var networks = isStandalone && netns is not null
            ? netns.Addresses.SelectMany(NetworksOf).OrderBy(network => network.Name, StringComparer.Ordinal)
            : NetworksOf(sender);
        return new DnsOrigin([.. networks], upstreamSettings, netns)
        {
            Caller = table.Callers.GetValueOrDefault(sender.ToString()),
        };

        IEnumerable<NamedNetwork> NetworksOf(IPAddress address) =>
            table.Askers.GetValueOrDefault(address.ToString(), []) // maps a source address to its network numbers
                .Select(number => table.Networks.GetValueOrDefault(number)).OfType<NamedNetwork>();
    }
}
