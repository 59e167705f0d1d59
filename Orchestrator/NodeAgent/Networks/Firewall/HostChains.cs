using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>The fixed chains of the host's nftables table. The interface <c>sn0</c> leads to the router, which is the
/// network namespace for overlay traffic. The names of chains and sets must not change, because an upgraded
/// daemon refills those of the previous version. <see cref="Text"/> passes each chain's name to its rules.</summary>
internal static class HostChains
{
    internal const string InputChain = "inward";

    private const string ForwardChain = "onward";
    private const string PortsByAddress = "single"; // the set of the ports that are published on one host address
    private const string DnatByAddress = "at"; // maps those ports to their DNAT targets

    /// <summary><see cref="HostRules"/> fills these. The suffix 4 or 6 is the IP version.</summary>
    internal static readonly ImmutableArray<RuleSet> Sets =
    [
        new("set", "ports", "type inet_proto . inet_service;"), // the ports that are published on every host address
        new("map", $"{DnatByAddress}4", "type ipv4_addr . inet_proto . inet_service : ipv4_addr;"),
        new("map", $"{DnatByAddress}6", "type ipv6_addr . inet_proto . inet_service : ipv6_addr;"),
        new("set", $"{PortsByAddress}4", "type ipv4_addr . inet_proto . inet_service;"),
        new("set", $"{PortsByAddress}6", "type ipv6_addr . inet_proto . inet_service;"),
        // The exceptions to "ports": host addresses at which a host program already uses the port.
        new("set", "except4", "type ipv4_addr . inet_proto . inet_service;"),
        new("set", "except6", "type ipv6_addr . inet_proto . inet_service;"),
    ];

    /// <summary>Docker Engine before 28 lets forwarded traffic reach unpublished ports on its default bridge. This rule
    /// is added on nodes that run tasks of a tenant namespace other than "default".</summary>
    internal const string ProtectDefaultBridge = $"""
        add rule inet swarmnet {ForwardChain} iifname "sn0" oifname "docker0" ct state new ct status & dnat == 0 reject

        """;

    internal static string Text(UplinkRange range4, UplinkRange range6) => string.Join('\n',
    [
        $"table {HostRules.Table} {{", .. Sets.Select(set => $"  {set.Kind} {set.Name} {{ {set.Type} }}"),
        DropBeforeNat(chain: "late"),
        DnatPublishedPorts(range4, range6, preroutingChain: "arrive", outputChain: "own", dnatChain: "up"),
        DisguiseRouterAsContainer, FilterInputAndForward(InputChain, vxlanChain: "frames"),
        Masquerade(chain: "leave"), "}\n",
    ]);

    /// <summary>Drops external packets to a loopback address, which NAT (Docker's too) would translate before the
    /// kernel checks it. Also drops the invalid (late or out-of-window) packets of the router and of published ports:
    /// they skip NAT, so the host would send a reset.</summary>
    private static string DropBeforeNat(string chain) => $$"""
          chain {{chain}} { type filter hook prerouting priority mangle;
            ip daddr 127.0.0.0/8 iifname != "lo" drop
            ct state != invalid accept
            iifname "sn0" drop
            ip daddr . meta l4proto . th dport @{{PortsByAddress}}4 drop
            ip6 daddr . meta l4proto . th dport @{{PortsByAddress}}6 drop
            fib daddr type local meta l4proto . th dport @ports drop
          }
        """;

    /// <summary>Sends published ports to the router. Incoming and locally generated packets jump to the same rules: a
    /// port on one address comes first, then the exceptions, then a port on all addresses.</summary>
    private static string DnatPublishedPorts(
        UplinkRange range4, UplinkRange range6, string preroutingChain, string outputChain, string dnatChain) => $$"""
          chain {{preroutingChain}} { type nat hook prerouting priority dstnat;
            fib daddr type local jump {{dnatChain}}
          }
          chain {{outputChain}} { type nat hook output priority -100;
            fib daddr type local jump {{dnatChain}}
          }
          chain {{dnatChain}} {
            dnat ip to ip daddr . meta l4proto . th dport map @{{DnatByAddress}}4
            dnat ip6 to ip6 daddr . meta l4proto . th dport map @{{DnatByAddress}}6
            ip daddr . meta l4proto . th dport @except4 return
            ip6 daddr . meta l4proto . th dport @except6 return
            meta nfproto ipv4 meta l4proto . th dport @ports dnat ip to {{range4.Router}}
            meta nfproto ipv6 meta l4proto . th dport @ports dnat ip6 to {{range6.Router}}
          }
        """;

    /// <summary>Firewalls such as ufw-docker expect a container's private address, and the router has none. So just
    /// before iptables' FORWARD chain, the destination moves into Docker's default subnet, and keeps its last byte:
    /// 169.254.77.2 becomes 172.17.255.2. It is restored just after that chain, so routing and conntrack never see the
    /// alias. A last byte below 128 belongs to <see cref="UplinkRange.Default4"/> (169.254.77.0/25), and any other to
    /// <see cref="UplinkRange.Fallback4"/> (192.88.99.128/25).</summary>
    private static string DisguiseRouterAsContainer => $$"""
          chain alias { type filter hook forward priority filter - 1;
            oifname "sn0" iifname != "sn0" ct status dnat ip daddr { {{RouterSubnets(isIpv6: false)}} } \
              ip daddr set ip daddr & 0.0.0.255 | 172.17.255.0
          }
          chain unalias { type filter hook forward priority filter + 1;
            oifname "sn0" ip daddr 172.17.255.0/25 ip daddr set ip daddr & 0.0.0.255 | 169.254.77.0
            oifname "sn0" ip daddr 172.17.255.128/25 ip daddr set ip daddr & 0.0.0.255 | 192.88.99.0
          }
        """;

    /// <summary>Both hooks drop UDP packets from containers that have the routers' VXLAN header, whatever the port: a
    /// task could use them to enter any cluster network. <c>@th,64,64</c> is the 8 bytes after the UDP header, with the
    /// flags 0x08 and the VNI 0x736e. The forward hook also drops connections to the router that did not come through a
    /// published port, and packets that spoof the source address by which the gateway recognizes trusted proxies.
    /// </summary>
    private static string FilterInputAndForward(string inputChain, string vxlanChain) => $$"""
          chain {{vxlanChain}} {
            iifname { "sn0", "docker0" } @th,64,64 0x0800000000736e00 drop
          }
          chain {{inputChain}} { type filter hook input priority filter - 2;
            meta l4proto udp jump {{vxlanChain}}
          }
          chain {{ForwardChain}} { type filter hook forward priority filter - 2;
            oifname "sn0" ct state new ct status & dnat == 0 ip daddr { {{RouterSubnets(isIpv6: false)}} } drop
            oifname "sn0" ct state new ct status & dnat == 0 ip6 daddr { {{RouterSubnets(isIpv6: true)}} } drop
            meta l4proto udp oifname != "docker0" jump {{vxlanChain}}
            oifname "sn0" ip saddr { {{TrustedSources(isIpv6: false)}} } drop
            oifname "sn0" ip6 saddr { {{TrustedSources(isIpv6: true)}} } drop
          }
        """;

    /// <summary>Masquerades the host's own packets to the router, and all packets from the router.</summary>
    private static string Masquerade(string chain) => $$"""
          chain {{chain}} { type nat hook postrouting priority srcnat;
            oifname "sn0" fib saddr type local masquerade
            iifname "sn0" masquerade
          }
        """;

    private static string RouterSubnets(bool isIpv6) =>
        string.Join(", ", UplinkRange.All.Where(range => range.IsIpv6 == isIpv6).Select(range => range.Block));

    private static string TrustedSources(bool isIpv6) => string.Join(
        ", ", UplinkRange.All.Where(range => range.IsIpv6 == isIpv6).Select(range => range.TrustedSnatAddress));
}
