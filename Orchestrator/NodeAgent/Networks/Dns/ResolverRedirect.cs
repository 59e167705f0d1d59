using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Rules in a task's or container's own network namespace that send queries for 127.0.0.11 to the cluster's
/// DNS server. The engine's resolver at that address knows only its own host, and may forward from the host's
/// namespace.</summary>
/// <remarks>Packets are rewritten statelessly, before connection tracking and the engine's NAT rules see them. NAT
/// would need <c>route_localnet</c>, and would turn on connection tracking for all traffic of a process task.</remarks>
internal static class ResolverRedirect
{
    /// <summary>The gateway's second DNS port, see <see cref="RouterRules"/>: it marks replies to rewrite.</summary>
    private const int Port = 5311;

    /// <summary>A query that also has this address as its source is not redirected, and reaches the engine.</summary>
    internal static readonly IPAddress Address = new([127, 0, 0, 11]);

    internal static string Add(IPAddress own, IPAddress gateway)
    {
        return $$"""
            table {{Table(own)}} {
                chain query { type route hook output priority raw;
                    {{Query("udp")}}
                    {{Query("tcp")}}
                }
                chain reply { type filter hook input priority 300;
                    {{Reply("udp")}}
                    {{Reply("tcp")}}
                }
            }

            """;

        string Query(string protocol) => $"ip daddr {Address} ip saddr 127.0.0.1 {protocol} dport 53 "
            + $"ip saddr set {own} ip daddr set {gateway} {protocol} dport set {Port}";

        string Reply(string protocol) => $"ip saddr {gateway} {protocol} sport {Port} "
            + $"ip saddr set {Address} ip daddr set 127.0.0.1 {protocol} sport set 53";
    }

    internal static string Remove(IPAddress own) => $"delete table {Table(own)}\n";

    /// <summary>One per network: when a container leaves a network, the table of another one takes over.</summary>
    private static string Table(IPAddress own) => $"ip swarmnet_dns_{own}";
}
