using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>The router's nftables table that keeps tasks from the metadata services of clouds. The router has already
/// dropped packets with a forged source, and has not yet translated the source. Pure.</summary>
/// <param name="Tasks4">the blocked IPv4 addresses, as the elements of a set</param>
internal sealed record MetadataFilter(string Tasks4, string Tasks6)
{
    private const string Table = "inet sn_metadata";

    /// <summary>Most clouds; the credential agents of AWS; Scaleway; Tencent; Alibaba; Azure's WireServer; Oracle.
    /// </summary>
    private const string Services4 = "169.254.169.254, 169.254.170.2, 169.254.170.23, 169.254.42.42, 169.254.0.23, "
        + "100.100.100.200, 168.63.129.16, 192.0.0.192";

    /// <summary>AWS and its credential agent; Google; Oracle; Akamai; Scaleway; Alibaba; OpenStack.</summary>
    private const string Services6 = "fd00:ec2::254, fd00:ec2::23, fd20:ce::254, fd00:c1::a9fe:a9fe, "
        + "fd00:a9fe:a9fe::1, fd00:42::42, fd00:100::100:200, fe80::a9fe:a9fe";

    /// <summary>Several clouds serve DNS and NTP at the same address. Replies pass, because Azure's load balancers
    /// probe published ports from theirs. The table is refilled instead of replaced, so that no packet misses it.
    /// </summary>
    private const string Rules = $$"""
        add table {{Table}}
        flush table {{Table}}
        table {{Table}} {
          set tasks4 { type ipv4_addr; }
          set tasks6 { type ipv6_addr; }
          chain outbound { type filter hook forward priority filter - 2;
            ip daddr { {{Services4}} } ip saddr @tasks4 goto metadata
            ip6 daddr { {{Services6}} } ip6 saddr @tasks6 goto metadata
          }
          chain metadata {
            ct direction reply accept
            udp dport { 53, 123 } accept
            tcp dport 53 accept
            meta l4proto tcp reject with tcp reset
            reject
          }
        }

        """;

    private bool IsEmpty => Tasks4.Length == 0 && Tasks6.Length == 0;

    internal static MetadataFilter Of(DesiredNetworkState desired)
    {
        var view = desired.View;
        var addresses = view.Tasks.Values.Where(task => task.BlocksMetadata && task.Node == view.Self)
            .SelectMany(task => task.Addresses).Ips().ToHashSet();
        // A view may lack a task, as after a reboot without managers. Its address may also have a new owner.
        var unlisted = desired.PreparedTasks.Values
            .Where(task => task.BlocksMetadata && !task.HasEnded && !view.Tasks.ContainsKey(task.Task.Value))
            .SelectMany(task => task.Addresses).Ips().ToList();
        if (unlisted.Count > 0)
            addresses.UnionWith(unlisted.Except(
                view.Tasks.Values.Where(task => task.Node == view.Self).SelectMany(task => task.Addresses).Ips()));
        return new(Elements(addresses, version: 4), Elements(addresses, version: 6));
    }

    /// <returns>one transaction for <c>nft -f</c>; empty if nothing changes</returns>
    /// <param name="before">the filter that was applied last; null if the current rules are unknown</param>
    internal string ChangesSince(MetadataFilter? before)
    {
        if (this == before)
            return "";
        return IsEmpty
            ? Nftables.DeleteTable(Table)
            : (before is { IsEmpty: false } ? "" : Rules) + Refill("tasks4", Tasks4) + Refill("tasks6", Tasks6);
    }

    private static string Refill(string set, string elements) =>
        $"flush set {Table} {set}\n" + (elements.Length == 0 ? "" : $"add element {Table} {set} {{ {elements} }}\n");

    private static string Elements(HashSet<IPAddress> addresses, int version) => string.Join(", ", addresses
        .Where(address => address.Version() == version).Select(address => $"{address}").Order(StringComparer.Ordinal));
}
