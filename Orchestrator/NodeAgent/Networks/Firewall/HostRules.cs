using System.Net;
using System.Text;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>The host's nftables script. It sends published ports through the interface <c>sn0</c> to the router (the
/// network namespace for overlay traffic), and keeps the client's address. One transaction flushes and refills the
/// <see cref="HostChains"/> and their sets without deleting them, so no packet sees a partial rule set.</summary>
internal static class HostRules
{
    internal const string Table = "inet swarmnet";

    /// <param name="forwarded">the ports to forward, each on one host address or on all</param>
    /// <param name="hostPorts">has the DNAT target of each port that is published on one address</param>
    /// <param name="exemptions">addresses at which a host program keeps a port that is otherwise forwarded</param>
    internal static string Render(
        NetworkView view, HashSet<LocalPortKey> forwarded, ImmutableArray<LocalPort> hostPorts,
        LocalPortKey[] exemptions, Uplink uplink)
    {
        var text = new StringBuilder($"add table {Table}\nflush table {Table}\n");
        text.Append(HostChains.Text(uplink.Range4, uplink.Range6));
        if (view.Tasks.Values.Any(task => task.Node == view.Self && task.Namespace.Length > 0))
            text.Append(HostChains.ProtectDefaultBridge);
        foreach (var set in HostChains.Sets)
            text.Append($"flush {set.Kind} {Table} {set.Name}\n");

        var onAllAddresses = forwarded.Where(port => port.Address is null);
        AddElements("ports", onAllAddresses.Select(port => $"{ProtocolName.Of(port.Protocol)} . {port.Number}"));
        var onOneAddress = hostPorts.Where(port => port.Key.Address is not null && forwarded.Contains(port.Key));
        foreach (var ports in onOneAddress.GroupBy(port => port.RouterIps[0].Version()))
        {
            AddElements($"at{ports.Key}", ports.Select(port => $"{ElementOf(port.Key)} : {DnatTarget(port, uplink)}"));
            AddElements($"single{ports.Key}", ports.Select(port => ElementOf(port.Key)));
        }
        foreach (var ports in exemptions.GroupBy(port => port.Address!.Version()))
            AddElements($"except{ports.Key}", ports.Select(ElementOf));
        return text.Append(TrustedProxyRules(view, uplink)).ToString();

        void AddElements(string set, IEnumerable<string> elements)
        {
            var all = string.Join(", ", elements.Distinct().Order(StringComparer.Ordinal));
            if (all.Length > 0)
                text.Append($"add element {Table} {set} {{ {all} }}\n");
        }
    }

    private static string ElementOf(LocalPortKey port) =>
        $"{port.Address} . {ProtocolName.Of(port.Protocol)} . {port.Number}";

    private static IPAddress DnatTarget(LocalPort port, Uplink uplink) =>
        (port.RouterIps[0].Version() == 4 ? uplink.Range4 : uplink.Range6).Translate(port.RouterIps[0]);

    /// <summary>Rules for the start of the SNAT chain, "leave". They rewrite the source of trusted proxies' connections
    /// to the trusted SNAT address, by which the gateway recognizes them.</summary>
    private static string TrustedProxyRules(NetworkView view, Uplink uplink)
    {
        var ports = ProxyRules.GatewayPorts(view);
        if (view.Proxy is not { } gateway || ports.IsEmpty)
            return "";
        return string.Concat(
            from trusted in gateway.TrustedProxies.Union(gateway.ProxyProtocolPeers)
            let range = trusted.Contains(':', StringComparison.Ordinal) ? uplink.Range6 : uplink.Range4
            let ip = range.Host.NftKeyword()
            select $"insert rule {Table} leave oifname \"sn0\" {ip} saddr {IPNetwork.Parse(trusted)} fib saddr type "
                + $"local ct status dnat tcp dport {{ {string.Join(", ", ports)} }} "
                + $"snat {ip} to {range.TrustedSnatAddress}\n");
    }
}
