using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The static <c>nft -f</c> rules of the router, which is the node's network namespace for overlay traffic.
/// Reapplying them keeps the elements of sets and maps. The interface <c>up0</c> leads to the host, <c>vx0</c> to other
/// nodes, and <c>t*</c> to tasks. An ingress node is the node through which an external client connected.</summary>
/// <remarks><code>
/// A connection mark ("ct mark") records where a connection came from. Most connections have none.
///   0x10000         an external client, with this node as the ingress node
///   1 to 0xffff     an external client, through the ingress node with that number (set from the map "node_of")
///   0x80000 + node  a task on the node with that number, to a published port (set from "node_of" too)
///   0x40000         a local task, to an address outside its networks
///   0x100000        any client of a database's former primary; the connection is reset
/// A packet mark ("meta mark") selects how one packet is sent. Its numbers are independent of those above.
///   1 to 0xffff     route back to the node with that number
///   0x20000         route to the host
///   0x10000         send with the source MAC 02:73:6e:80:NODE, from which the receiver sets the ct mark NODE
///   0x80000         send with the source MAC 02:73:6e:40:NODE, from which it sets the ct mark 0x80000 + NODE
/// </code></remarks>
internal static class RouterRules
{
    internal const uint ExternalMark = 0x10000;

    internal const uint OutboundMark = 0x40000;

    internal const int CallerMark = 0x80000; // plus the number of the client task's node

    internal const uint ResetMark = 0x100000;

    /// <summary>The sets and maps whose content <see cref="RouterState"/> fully defines.</summary>
    internal static readonly ImmutableArray<RuleSet> Sets =
    [
        new("set", "inet sn nodes4", "type ipv4_addr;"), // the nodes' addresses
        new("set", "inet sn nodes6", "type ipv6_addr;"),
        new("map", "inet sn vip4", "type ipv4_addr : verdict;"), // virtual IPs
        new("map", "inet sn vip6", "type ipv6_addr : verdict;"),
        new("map", "inet sn pub", "type inet_proto . inet_service : verdict;"), // published ports
        new("map", "inet sn former4", "type ipv4_addr : verdict;"), // the addresses of removed tasks
        new("map", "inet sn former6", "type ipv6_addr : verdict;"),
        new("map", "inet sn here4", "type ipv4_addr . inet_proto . inet_service : verdict;"), // host ports
        new("map", "inet sn here6", "type ipv6_addr . inet_proto . inet_service : verdict;"),
        new("map", "inet sn node_of", "type ether_addr : mark;"), // source MAC to connection mark
        new("map", $"{MacRewriter.Table} mac_of", "type mark : ether_addr;"), // node number to that node's MAC
    ];

    /// <summary>The code that attaches tasks to the router (<see cref="Connector"/>) fills these sets: "own*" has each
    /// interface's allowed source addresses, and "from" has its network's chain. The exception is "names4": the
    /// <see cref="DnsServers"/> that the engine queries in standalone containers, redirected to cluster DNS.</summary>
    private const string InterfaceSets = """
        add set inet sn own4 { type ifname . ipv4_addr; }
        add set inet sn own6 { type ifname . ipv6_addr; }
        add set inet sn hairpin4 { type ipv4_addr . ipv4_addr; }
        add set inet sn hairpin6 { type ipv6_addr . ipv6_addr; }
        add map inet sn from { type ifname : verdict; }
        add set inet sn names4 { type ipv4_addr; }

        """;

    /// <summary>While the link to other nodes is missing, drops their traffic instead of rejecting it, so that clients
    /// retry. Reapplying the rules removes this one.</summary>
    internal const string DropWithoutLink = "insert rule inet sn gone oifname \"up0\" meta mark != 0x20000 drop\n";

    // apart    Conntrack zones. Clients keep their addresses, and may use one source port for several ingress nodes.
    //          Each ingress node therefore gets a zone, numbered by the last two bytes of its source MAC ("@ll,80,16").
    //          A connection that would collide at the task gets another source port.
    //          Also raises a TTL of 1: the router adds a hop, and cloud metadata services send tokens with TTL 2.
    // guard    Connection marking, so that replies retrace the request's path. Drops invalid (late or out-of-window)
    //          packets, which would skip NAT and make the receiver reset the connection.
    // task     Anti-spoofing (sets "own*") and isolation. Map "from" jumps to the chain of the task's network, which
    //          gives traffic to outside addresses the connection mark 0x40000 and the packet mark 0x20000.
    // answer   Output marking of replies from the router's own sockets.
    // balance  DNAT for DNS, virtual IPs, published ports and host ports. Port 5311 receives the DNS queries that a
    //          task sent to 127.0.0.11. An external client that was routed to a removed task gets another local task.
    // home     Re-marking: a task's packet to a node's published port looked outbound, but DNAT has sent it to a task.
    //          That task's node has no route to the client task, so it replies to the node in the source MAC.
    // gone     Forward filter. Rejects packets that reach the host's interface without the mark 0x20000, even in
    //          established connections. Their destination is a removed task, or a virtual IP without tasks.
    // stray    Output filter. The same rejection for the HTTP proxy, which connects from 169.254.0.0/18.
    // local    Input filter, so that the proxy's listeners accept only packets that went through DNAT.
    // leave    SNAT (masquerading) of hairpin traffic, and of traffic from tasks to the host.
    private const string Chains = $$"""
        table inet sn {
          chain apart { type filter hook prerouting priority raw;
            iifname "vx0" ether saddr & ff:ff:ff:ff:00:00 == 02:73:6e:80:00:00 ct original zone set @ll,80,16
            iifname "up0" ip ttl 1 ip ttl set 2
            iifname "up0" ip6 hoplimit 1 ip6 hoplimit set 2
          }
          chain guard { type filter hook prerouting priority mangle;
            ct state established,related ct mark 0 accept
            ct state invalid drop
            iifname "up0" ct state new ct mark set 0x10000
            iifname "vx0" ct state new ct mark set ether saddr map @node_of
            ct mark 0x10000 ct direction original meta mark set 0x10000
            ct mark 0x10000 ct direction reply meta mark set 0x20000
            ct mark 0x40000 ct direction original meta mark set 0x20000
            ct mark 0x1-0xffff ct direction reply meta mark set ct mark
            ct mark 0x80001-0x8ffff ct direction reply meta mark set ct mark & 0xffff
            ct state established,related accept
            iifname "t*" jump task
          }
          chain task {
            meta nfproto ipv4 iifname . ip saddr != @own4 drop
            meta nfproto ipv6 ip6 saddr != fe80::/10 iifname . ip6 saddr != @own6 drop
            fib daddr type local accept
            icmpv6 type nd-neighbor-solicit ip6 daddr ff02::1:ff00:0/104 accept
            ct direction reply accept
            ip daddr @names4 meta l4proto { tcp, udp } th dport 53 accept
            iifname vmap @from
            drop
          }
          chain answer { type route hook output priority mangle;
            ct mark 0x10000 ct direction reply meta mark set 0x20000
            ct mark 0x1-0xffff ct direction reply meta mark set ct mark
            ct mark 0x80001-0x8ffff ct direction reply meta mark set ct mark & 0xffff
          }
          chain balance { type nat hook prerouting priority dstnat;
            iifname "t*" fib daddr type local meta l4proto { tcp, udp } th dport { 53, 5311 } \
              dnat ip to 169.254.77.53:53
            iifname "t*" ip daddr @names4 meta l4proto { tcp, udp } th dport 53 dnat ip to 169.254.77.53
            iifname "t*" ip daddr @nodes4 meta l4proto . th dport vmap @pub
            iifname "t*" ip6 daddr @nodes6 meta l4proto . th dport vmap @pub
            iifname "t*" meta mark 0x20000 accept
            iifname "t*" ip daddr vmap @vip4
            iifname "t*" ip6 daddr vmap @vip6
            iifname "vx0" ct mark 0x1-0xffff ip daddr vmap @former4
            iifname "vx0" ct mark 0x1-0xffff ip6 daddr vmap @former6
            iifname "up0" ip daddr . meta l4proto . th dport vmap @here4
            iifname "up0" ip6 daddr . meta l4proto . th dport vmap @here6
            iifname "up0" ip daddr { 169.254.77.2, {{UplinkRange.FallbackRouter4}} } meta l4proto . th dport vmap @pub
            iifname "up0" ip6 daddr { fd77::2, {{UplinkRange.FallbackRouter6}} } meta l4proto . th dport vmap @pub
          }
          chain home { type filter hook prerouting priority -50;
            iifname "t*" ct direction original ct status dnat meta mark 0x20000 meta mark set 0x80000
          }
          chain gone { type filter hook forward priority filter;
            oifname "up0" meta mark != 0x20000 jump refuse
            ct mark 0x100000 jump refuse
          }
          chain stray { type filter hook output priority filter;
            oifname "up0" ip saddr 169.254.0.0/18 ct direction original meta l4proto tcp reject with tcp reset
          }
          chain refuse {
            meta l4proto tcp reject with tcp reset
            reject
          }
          chain local { type filter hook input priority filter; policy drop;
            ct state established,related accept
            iifname "t*" ip daddr 169.254.77.53 meta l4proto { tcp, udp } th dport 53 accept
            ct status dnat tcp dport { {{ProxyRules.Listeners}} } accept
            meta l4proto { icmp, ipv6-icmp } accept
            jump refuse
          }
          chain leave { type nat hook postrouting priority srcnat;
            ip saddr . ip daddr @hairpin4 masquerade
            ip6 saddr . ip6 daddr @hairpin6 masquerade
            iifname "t*" oifname "up0" masquerade
          }
        }

        """;

    /// <summary>Needs the table of <see cref="MacRewriter"/>.</summary>
    internal static string Text() => "add table inet sn\nflush table inet sn\n" + MacRewriter.RemoveEgressChain
        + string.Concat(Sets.Select(set => $"add {set.Kind} {set.Name} {{ {set.Type} }}\n"))
        + InterfaceSets + Chains;
}

/// <param name="Name">including the family and table</param>
internal sealed record RuleSet(string Kind, string Name, string Type);
