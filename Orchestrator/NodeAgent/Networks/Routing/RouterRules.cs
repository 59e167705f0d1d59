using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.StoredData;
using static Orchestrator.NodeAgent.Networks.Routing.OverlayAddresses;
using static Orchestrator.NodeAgent.Networks.Routing.PacketMarks;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The static <c>nft -f</c> rules of the router, which is the node's network namespace for overlay traffic.
/// Reapplying them keeps the elements of sets and maps. The interface <c>up0</c> leads to the host, <c>vx0</c> to other
/// nodes, and <c>t*</c> to tasks. An ingress node is the node through which an external client connected.</summary>
/// <remarks>The names of chains and sets must not change, because an upgraded daemon refills those of the previous
/// version. <see cref="Text"/> passes each chain's name to its rules.</remarks>
internal static class RouterRules
{
    // The constants below are connection marks ("ct mark"), which record where a connection came from. Most have none.
    // A packet mark ("meta mark") chooses one packet's route. ToHost sends it out through up0, and a node's number
    // sends a reply back to that node. ExternalRequest and TaskRequest make the source MAC show the kind of client.

    /// <summary>An external client, with this node as the ingress node.</summary>
    internal const uint ViaThisNodeMark = 0x10000;

    /// <summary>A local task, to an address outside its networks.</summary>
    internal const uint OutboundMark = 0x40000;

    /// <summary>A task on another node, to a published port. That node's number is added to the mark.</summary>
    internal const int RemoteTaskMark = 0x80000;

    /// <summary>Any client of a database's former primary. The connection is reset.</summary>
    internal const uint ResetMark = 0x100000;

    /// <summary>An external client, through another ingress node. The mark is that node's number.</summary>
    private const string ViaOtherNode = "0x1-0xffff";

    private static readonly string ViaThisNode = $"0x{ViaThisNodeMark:x}";
    private static readonly string RemoteTaskMarks = $"0x{RemoteTaskMark + 1:x}-0x{RemoteTaskMark + 0xffff:x}";

    // Names in nftables. Those of sets and maps get the IP version as a suffix.
    private const string ForwardChain = "gone";
    private const string RemovedTasks = "former";
    private const string HostPorts = "here";
    private const string ValidSources = "own";
    private const string HostNameServers = "names";

    /// <summary>The sets and maps whose content <see cref="RouterState"/> fully defines.</summary>
    internal static readonly ImmutableArray<RuleSet> Sets =
    [
        new("set", "inet sn nodes4", "type ipv4_addr;"), // the nodes' addresses
        new("set", "inet sn nodes6", "type ipv6_addr;"),
        new("map", "inet sn vip4", "type ipv4_addr : verdict;"), // virtual IPs
        new("map", "inet sn vip6", "type ipv6_addr : verdict;"),
        new("map", "inet sn pub", "type inet_proto . inet_service : verdict;"), // published ports
        new("map", $"inet sn {RemovedTasks}4", "type ipv4_addr : verdict;"),
        new("map", $"inet sn {RemovedTasks}6", "type ipv6_addr : verdict;"),
        new("map", $"inet sn {HostPorts}4", "type ipv4_addr . inet_proto . inet_service : verdict;"),
        new("map", $"inet sn {HostPorts}6", "type ipv6_addr . inet_proto . inet_service : verdict;"),
        new("map", "inet sn node_of", "type ether_addr : mark;"), // source MAC to connection mark
        new("map", $"{MacRewriter.Table} mac_of", "type mark : ether_addr;"), // node number to that node's MAC
    ];

    /// <summary>Filled by <see cref="Connector"/> as tasks attach, and the last by <see cref="DnsServers"/>.</summary>
    private const string InterfaceSets = $$"""
        add set inet sn {{ValidSources}}4 { type ifname . ipv4_addr; }
        add set inet sn {{ValidSources}}6 { type ifname . ipv6_addr; }
        add set inet sn hairpin4 { type ipv4_addr . ipv4_addr; }
        add set inet sn hairpin6 { type ipv6_addr . ipv6_addr; }
        add map inet sn from { type ifname : verdict; }
        add set inet sn {{HostNameServers}}4 { type ipv4_addr; }

        """;

    /// <summary>While the link to other nodes is missing, drops their traffic instead of rejecting it, so that clients
    /// retry. Reapplying the rules removes this one.</summary>
    internal const string DropWithoutLink =
        $"insert rule inet sn {ForwardChain} oifname \"up0\" meta mark != {ToHost} drop\n";

    /// <summary>Needs the table of <see cref="MacRewriter"/>.</summary>
    internal static string Text() => "add table inet sn\nflush table inet sn\n" + ObsoleteNetworkSetup.RemoveEgressChain
        + string.Concat(Sets.Select(set => $"add {set.Kind} {set.Name} {{ {set.Type} }}\n")) + InterfaceSets
        + string.Join('\n',
            "table inet sn {", ConntrackZones(chain: "apart"), MarkConnections(chain: "guard"), IsolateTasks,
            MarkOwnReplies(chain: "answer"), Dnat(chain: "balance"), MarkTasksToPublishedPorts(chain: "home"),
            RejectUnroutable(outputChain: "stray"), FilterInput, Masquerade(chain: "leave"), "}\n");

    /// <summary>Gives each ingress node a conntrack zone, because a client may use one source address and port for
    /// several ingress nodes. If two such connections reach one task, the kernel's NAT changes a source port.</summary>
    /// <remarks>An ingress node forwards external clients from the MAC 02:73:6e:80:NN:NN. NN:NN (<c>@ll,80,16</c>) is
    /// the node's number, and becomes the zone. The last two rules have another purpose: they raise a TTL of 1, because
    /// the router adds a hop, and cloud metadata services send tokens with TTL 2.</remarks>
    private static string ConntrackZones(string chain) => $$"""
          chain {{chain}} { type filter hook prerouting priority raw;
            iifname "vx0" ether saddr & ff:ff:ff:ff:00:00 == 02:73:6e:80:00:00 ct original zone set @ll,80,16
            iifname "up0" ip ttl 1 ip ttl set 2
            iifname "up0" ip6 hoplimit 1 ip6 hoplimit set 2
          }
        """;

    /// <summary>Marks a new connection with its origin, and each later packet with its route, so that replies retrace
    /// the request's path. Drops invalid (late or out-of-window) packets, which would skip NAT and make the receiver
    /// reset the connection. The last rule passes the tasks' new connections to <see cref="IsolateTasks"/>.</summary>
    private static string MarkConnections(string chain) => $$"""
          chain {{chain}} { type filter hook prerouting priority mangle;
            ct state established,related ct mark 0 accept
            ct state invalid drop
            iifname "up0" ct state new ct mark set {{ViaThisNode}}
            iifname "vx0" ct state new ct mark set ether saddr map @node_of
            ct mark {{ViaThisNode}} ct direction original meta mark set {{ExternalRequest}}
            ct mark {{ViaThisNode}} ct direction reply meta mark set {{ToHost}}
            ct mark 0x{{OutboundMark:x}} ct direction original meta mark set {{ToHost}}
            ct mark {{ViaOtherNode}} ct direction reply meta mark set ct mark
            ct mark {{RemoteTaskMarks}} ct direction reply meta mark set ct mark & 0xffff
            ct state established,related accept
            iifname "t*" jump task
          }
        """;

    /// <summary>Drops packets with a source address that is not their interface's. The map "from" then jumps to the
    /// chain of the interface's network, which marks traffic to addresses outside the network as outbound.</summary>
    private const string IsolateTasks = $$"""
          chain task {
            meta nfproto ipv4 iifname . ip saddr != @{{ValidSources}}4 drop
            meta nfproto ipv6 ip6 saddr != fe80::/10 iifname . ip6 saddr != @{{ValidSources}}6 drop
            fib daddr type local accept
            icmpv6 type nd-neighbor-solicit ip6 daddr ff02::1:ff00:0/104 accept
            ct direction reply accept
            ip daddr @{{HostNameServers}}4 meta l4proto { tcp, udp } th dport 53 accept
            iifname vmap @from
            drop
          }
        """;

    /// <summary>Replies from the router's own sockets retrace the request's path too.</summary>
    private static string MarkOwnReplies(string chain) => $$"""
          chain {{chain}} { type route hook output priority mangle;
            ct mark {{ViaThisNode}} ct direction reply meta mark set {{ToHost}}
            ct mark {{ViaOtherNode}} ct direction reply meta mark set ct mark
            ct mark {{RemoteTaskMarks}} ct direction reply meta mark set ct mark & 0xffff
          }
        """;

    private static string Dnat(string chain) => string.Join('\n',
        $"  chain {chain} {{ type nat hook prerouting priority dstnat;", DnatFromTasks, DnatFromOutside, "  }");

    /// <summary>First DNS: port 5311 gets the queries that a task sent to 127.0.0.11, and the engine sends a standalone
    /// container's queries to the host's name servers. Then published ports on any node's address. Then virtual IPs,
    /// unless the packet is outbound.</summary>
    private const string DnatFromTasks = $$"""
            iifname "t*" fib daddr type local meta l4proto { tcp, udp } th dport { 53, 5311 } \
              dnat ip to {{DnsAddress}}:53
            iifname "t*" ip daddr @{{HostNameServers}}4 meta l4proto { tcp, udp } th dport 53 dnat ip to {{DnsAddress}}
            iifname "t*" ip daddr @nodes4 meta l4proto . th dport vmap @pub
            iifname "t*" ip6 daddr @nodes6 meta l4proto . th dport vmap @pub
            iifname "t*" meta mark {{ToHost}} accept
            iifname "t*" ip daddr vmap @vip4
            iifname "t*" ip6 daddr vmap @vip6
        """;

    /// <summary>An external client that another node has routed to a removed task gets another local task. Packets
    /// from the host go to a host-mode port if one matches, or else to a port of the routing mesh.</summary>
    private const string DnatFromOutside = $$"""
            iifname "vx0" ct mark {{ViaOtherNode}} ip daddr vmap @{{RemovedTasks}}4
            iifname "vx0" ct mark {{ViaOtherNode}} ip6 daddr vmap @{{RemovedTasks}}6
            iifname "up0" ip daddr . meta l4proto . th dport vmap @{{HostPorts}}4
            iifname "up0" ip6 daddr . meta l4proto . th dport vmap @{{HostPorts}}6
            iifname "up0" ip daddr { {{Router4}}, {{UplinkRange.FallbackRouter4}} } meta l4proto . th dport vmap @pub
            iifname "up0" ip6 daddr { {{Router6}}, {{UplinkRange.FallbackRouter6}} } meta l4proto . th dport vmap @pub
        """;

    /// <summary>A task's packet to a node's published port looked outbound, but DNAT has sent it to a task. That task's
    /// node has no route to the client task, so it must reply to the node in the source MAC.</summary>
    private static string MarkTasksToPublishedPorts(string chain) => $$"""
          chain {{chain}} { type filter hook prerouting priority -50;
            iifname "t*" ct direction original ct status dnat meta mark {{ToHost}} meta mark set {{TaskRequest}}
          }
        """;

    /// <summary>A packet for a removed task, or for a virtual IP without tasks, follows the default route to the host
    /// without being marked for it. The forward hook rejects such packets, even in established connections. The output
    /// hook does the same for the HTTP proxy, which connects from 169.254.0.0/18.</summary>
    private static string RejectUnroutable(string outputChain) => $$"""
          chain {{ForwardChain}} { type filter hook forward priority filter;
            oifname "up0" meta mark != {{ToHost}} jump refuse
            ct mark 0x{{ResetMark:x}} jump refuse
          }
          chain {{outputChain}} { type filter hook output priority filter;
            oifname "up0" ip saddr 169.254.0.0/18 ct direction original meta l4proto tcp reject with tcp reset
          }
          chain refuse {
            meta l4proto tcp reject with tcp reset
            reject
          }
        """;

    /// <summary>The proxy's listeners accept only packets that went through DNAT.</summary>
    private const string FilterInput = $$"""
          chain local { type filter hook input priority filter; policy drop;
            ct state established,related accept
            iifname "t*" ip daddr {{DnsAddress}} meta l4proto { tcp, udp } th dport 53 accept
            ct status dnat tcp dport { {{ProxyRules.Listeners}} } accept
            meta l4proto { icmp, ipv6-icmp } accept
            jump refuse
          }
        """;

    /// <summary>SNAT for a task's connections to itself (hairpin), and for traffic from tasks to the host.</summary>
    private static string Masquerade(string chain) => $$"""
          chain {{chain}} { type nat hook postrouting priority srcnat;
            ip saddr . ip daddr @hairpin4 masquerade
            ip6 saddr . ip6 daddr @hairpin6 masquerade
            iifname "t*" oifname "up0" masquerade
          }
        """;
}

/// <summary>An nftables set or map.</summary>
internal sealed record RuleSet(string Kind, string Name, string Type);
