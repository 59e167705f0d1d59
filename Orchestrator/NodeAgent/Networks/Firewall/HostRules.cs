using System.Net;
using System.Text;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>The host's nftables rules: they send published ports through the interface <c>sn0</c> to the router (the
/// network namespace for overlay traffic), and keep the client's address. One transaction flushes and refills the
/// chains without deleting them, so no packet sees a partial rule set.</summary>
internal static class HostRules
{
    internal const string Table = "inet swarmnet";

    private static readonly ImmutableArray<string> Sets =
        ["set ports", "map at4", "map at6", "set single4", "set single6", "set except4", "set except6"];

    /// <summary>Docker Engine before 28 lets forwarded traffic reach unpublished ports on its default bridge.</summary>
    private const string ProtectDefaultBridgeRule = """
        add rule inet swarmnet onward iifname "sn0" oifname "docker0" ct state new ct status & dnat == 0 reject

        """;

    // Sets and maps. The suffix 4 or 6 is the IP version.
    //   @ports   Ports that are published on every host address.
    //   @except  Host addresses to skip for those ports, because a host program already uses the port there.
    //   @single  Ports that are published on one host address. The map @at has the DNAT target of each.
    // Chains, in the order of the script. All are top-level chains.
    //   Prerouting filter ("late"): drops external packets to a loopback address, which NAT (Docker's too) would
    //     translate before the kernel checks it. Drops invalid (late or out-of-window) packets: they skip NAT, so the
    //     host would send a reset. See RouterRules.
    //   Prerouting and output DNAT ("arrive", "own"): both jump to "up", which sends published ports to the router.
    //   Forward rewrite ("alias"): moves the destination into Docker's default subnet just before iptables' FORWARD
    //     chain. Firewalls such as ufw-docker expect a container's private address; the router has none.
    //   Forward rewrite ("unalias"): restores the destination just after that chain, so routing and conntrack never see
    //     the alias. Each /25 maps back to one of the two subnets that sn0 can use (UplinkRange).
    //   VXLAN filter ("frames"): drops UDP packets with the routers' VXLAN header, whatever the port: a task could use
    //     them to enter any cluster network. @th,64,64 is the 8 bytes after the UDP header: flags 0x08, VNI 0x736e.
    //   Input filter ("inward"): applies the VXLAN filter.
    //   Forward filter ("onward"): applies it too. Drops connections to the router, and spoofed trusted SNAT addresses.
    //   Postrouting SNAT ("leave"): masquerades packets from the router, and the host's own packets to the router.
    private static string Chains(UplinkRange range4, UplinkRange range6) => $$"""
        table inet swarmnet {
          set ports { type inet_proto . inet_service; }
          map at4 { type ipv4_addr . inet_proto . inet_service : ipv4_addr; }
          map at6 { type ipv6_addr . inet_proto . inet_service : ipv6_addr; }
          set single4 { type ipv4_addr . inet_proto . inet_service; }
          set single6 { type ipv6_addr . inet_proto . inet_service; }
          set except4 { type ipv4_addr . inet_proto . inet_service; }
          set except6 { type ipv6_addr . inet_proto . inet_service; }
          chain late { type filter hook prerouting priority mangle;
            ip daddr 127.0.0.0/8 iifname != "lo" drop
            ct state != invalid accept
            iifname "sn0" drop
            ip daddr . meta l4proto . th dport @single4 drop
            ip6 daddr . meta l4proto . th dport @single6 drop
            fib daddr type local meta l4proto . th dport @ports drop
          }
          chain arrive { type nat hook prerouting priority dstnat;
            fib daddr type local jump up
          }
          chain own { type nat hook output priority -100;
            fib daddr type local jump up
          }
          chain up {
            dnat ip to ip daddr . meta l4proto . th dport map @at4
            dnat ip6 to ip6 daddr . meta l4proto . th dport map @at6
            ip daddr . meta l4proto . th dport @except4 return
            ip6 daddr . meta l4proto . th dport @except6 return
            meta nfproto ipv4 meta l4proto . th dport @ports dnat ip to {{range4.Router}}
            meta nfproto ipv6 meta l4proto . th dport @ports dnat ip6 to {{range6.Router}}
          }
          chain alias { type filter hook forward priority filter - 1;
            oifname "sn0" iifname != "sn0" ct status dnat ip daddr { {{RouterSubnets(isIpv6: false)}} } \
              ip daddr set ip daddr & 0.0.0.255 | 172.17.255.0
          }
          chain unalias { type filter hook forward priority filter + 1;
            oifname "sn0" ip daddr 172.17.255.0/25 ip daddr set ip daddr & 0.0.0.255 | 169.254.77.0
            oifname "sn0" ip daddr 172.17.255.128/25 ip daddr set ip daddr & 0.0.0.255 | 192.88.99.0
          }
          chain frames {
                iifname { "sn0", "docker0" } @th,64,64 0x0800000000736e00 drop
            }
            chain inward {
                type filter hook input priority filter - 2;
                meta l4proto udp jump frames
            }
            chain onward {
                type filter hook forward priority filter - 2;
                oifname "sn0" ct state new ct status & dnat == 0 ip daddr { {{RouterSubnets(isIpv6: false)}} } drop
                oifname "sn0" ct state new ct status & dnat == 0 ip6 daddr { {{RouterSubnets(isIpv6: true)}} } drop
                meta l4proto udp oifname != "docker0" jump frames
                oifname "sn0" ip saddr { {{TrustedSources(isIpv6: false)}} } drop
                oifname "sn0" ip6 saddr { {{TrustedSources(isIpv6: true)}} } drop
            }
            chain leave { type nat hook postrouting priority srcnat;
            oifname "sn0" fib saddr type local masquerade
            iifname "sn0" masquerade
          }
        }

        """;

    private static string RouterSubnets(bool isIpv6) =>
        string.Join(", ", UplinkRange.All.Where(range => range.IsIpv6 == isIpv6).Select(range => range.Block));

    private static string TrustedSources(bool isIpv6) => string.Join(
        ", ", UplinkRange.All.Where(range => range.IsIpv6 == isIpv6).Select(range => range.TrustedSnatAddress));

    /// <summary>Rules to append to <see cref="Render"/>. They rewrite the source of trusted proxies' connections to the
    /// trusted SNAT address, by which the gateway recognizes them.</summary>
    /// <param name="ports">the gateway's ports</param>
    internal static string RenderTrustedProxyRules(
        ProxySettings? gateway, ImmutableArray<uint> ports, UplinkRange range4, UplinkRange range6)
    {
        if (gateway is null || ports.IsEmpty)
            return "";
        return string.Concat(
            from trusted in gateway.TrustedProxies.Union(gateway.ProxyProtocolPeers)
            let range = trusted.Contains(':', StringComparison.Ordinal) ? range6 : range4
            let ip = range.IsIpv6 ? "ip6" : "ip"
            select $"insert rule {Table} leave oifname \"sn0\" {ip} saddr {IPNetwork.Parse(trusted)} fib saddr type "
                + $"local ct status dnat tcp dport {{ {string.Join(", ", ports)} }} "
                + $"snat {ip} to {range.TrustedSnatAddress}\n");
    }

    /// <param name="hasNamespaces">tasks outside the default namespace run here</param>
    internal static string Render(
        IEnumerable<LocalPortKey> onAllAddresses, IEnumerable<LocalPort> onOneAddress,
        IEnumerable<LocalPortKey> usedByHost, UplinkRange range4, UplinkRange range6, bool hasNamespaces)
    {
        var text = new StringBuilder("add table inet swarmnet\nflush table inet swarmnet\n");
        text.Append(Chains(range4, range6));
        if (hasNamespaces)
            text.Append(ProtectDefaultBridgeRule);
        foreach (var set in Sets)
            text.Append($"flush {set.Replace(" ", " inet swarmnet ")}\n");
        Add("ports", onAllAddresses.Select(port => $"{ProtocolName.Of(port.Protocol)} . {port.Number}"));
        foreach (var family in onOneAddress.ToLookup(port => port.RouterIp4 is null ? 6 : 4))
        {
            Add($"at{family.Key}", family.Select(port => $"{KeyOf(port.Key)} : {RouterAddress(port)}"));
            Add($"single{family.Key}", family.Select(port => KeyOf(port.Key)));
        }
        foreach (var ports in usedByHost.ToLookup(port => VethPair.Family(port.Address!)))
            Add($"except{ports.Key}", ports.Select(KeyOf));
        return text.ToString();

        IPAddress RouterAddress(LocalPort port) =>
            port.RouterIp4 is null ? range6.Translate(port.RouterIp6!) : range4.Translate(port.RouterIp4);

        static string KeyOf(LocalPortKey port) => $"{port.Address} . {ProtocolName.Of(port.Protocol)} . {port.Number}";

        void Add(string set, IEnumerable<string> elements)
        {
            var all = string.Join(", ", elements.Distinct().Order(StringComparer.Ordinal));
            if (all.Length > 0)
                text.Append($"add element inet swarmnet {set} {{ {all} }}\n");
        }
    }
}
