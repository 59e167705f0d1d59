using System.Net;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>The nftables rules that make published ports obey the host's input rules, whichever program wrote them.
/// Pure.</summary>
/// <remarks>DNAT would send a connection past the input hook. So its first packet stays untranslated, and passes that
/// hook like one for a program on the host. A last chain copies a packet that no rule has dropped to <c>lo</c>, from
/// where <see cref="Reinjection"/> returns it to the interface on which it came. On this second pass it is translated
/// and forwarded, and conntrack then forwards the rest of its connection. The packet's priority tells the passes apart,
/// because firewalls overwrite marks. Only the families <c>ip</c> and <c>ip6</c> can copy packets.</remarks>
internal static class InputGate
{
    private const string Name = "swarmnet_input";
    private const string FirstPass = "736e:1";
    private const string SecondPass = "736e:2";

    /// <summary>After every firewall's chains, but before conntrack confirms the untranslated connection.</summary>
    private const int LastPriority = int.MaxValue - 16;

    public static IEnumerable<string> Tables(bool hasIpv6) => hasIpv6 ? [$"ip {Name}", $"ip6 {Name}"] : [$"ip {Name}"];

    /// <param name="published">the ports that the host translates, for swarmnet or for the engine</param>
    /// <param name="exemptions">addresses at which a host program keeps such a port</param>
    /// <param name="open">the ports that pass the firewall</param>
    /// <param name="peers">the other nodes, whose addresses the calls of their tasks have</param>
    public static string Render(
        IReadOnlyCollection<LocalPortKey> published, IReadOnlyCollection<LocalPortKey> exemptions, PortSet open,
        IReadOnlyCollection<IPAddress> peers, HostFilter filter, bool hasIpv6)
    {
        var text = TableText(4, published, exemptions, open, peers, filter);
        return hasIpv6
            ? text + TableText(6, published, exemptions, filter.ClosesIpv6 ? PortSet.Empty : open, peers, filter)
            : text;
    }

    /// <returns>one condition for each protocol</returns>
    public static IEnumerable<string> MatchesOf(PortSet ports) =>
        from span in ports.Spans
        group span.Numbers() by span.Protocol into numbers
        select $"{ProtocolName.Of(numbers.Key)} dport {{ {string.Join(", ", numbers)} }}";

    private static string TableText(
        int version, IReadOnlyCollection<LocalPortKey> published, IReadOnlyCollection<LocalPortKey> exemptions,
        PortSet open, IEnumerable<IPAddress> peers, HostFilter filter)
    {
        var (ip, loopback, hopLimit) = version == 4 ? ("ip", "127.0.0.1", "ttl") : ("ip6", "::1", "hoplimit");
        var localCallers = filter.EngineBridges.Union(["docker0", "lo", "sn0"]).Order(StringComparer.Ordinal);
        var sources = string.Join(", ", peers.Where(peer => peer.Version() == version).Distinct());
        var marks = filter.Devices.Select(device => $"\"{device.Value}\" : 0x{Reinjection.MarkOf(device.Key):x}");
        var reinject = filter.Devices.IsEmpty
            ? ""
            : $"{ip} {hopLimit} > 1 ct status & dnat == 0 meta mark set iifname map {{ {string.Join(", ", marks)} }} "
                + $"dup to {loopback} device \"lo\"";
        // Translating to the same address keeps all later NAT chains, such as the engine's, from the packet.
        return $$"""
            add table {{ip}} {{Name}}
            flush table {{ip}} {{Name}}
            table {{ip}} {{Name}} {
              chain forwarded {
                {{(version == 4 ? filter.ForwardRules4 : filter.ForwardRules6)}}
              }
              chain hold {
                iifname { {{string.Join(", ", localCallers.Select(name => $"\"{name}\""))}} } accept
                {{(sources.Length == 0 ? "" : $"{ip} saddr {{ {sources} }} accept")}}
                jump forwarded
                meta priority set {{FirstPass}} dnat to {{ip}} daddr
              }
              chain select { type nat hook prerouting priority dstnat - 10;
                meta priority {{SecondPass}} accept
                {{Rules(exemptions, "accept")}}
                {{Rules(published, "fib daddr type local goto hold")}}
              }
              chain passed { type filter hook input priority {{LastPriority}};
                meta priority != {{FirstPass}} accept
                {{reinject}}
                drop
              }
              chain returned { type filter hook prerouting priority raw - 10;
                meta mark & 0x{{Reinjection.MarkMask:x}} == 0x{{Reinjection.MarkBase:x}} \
                  meta mark set 0 meta priority set {{SecondPass}}
              }
            }

            """;

        string Rules(IEnumerable<LocalPortKey> ports, string action) => string.Join("\n    ",
            from port in ports
            where port.Address is null || port.Address.Version() == version
            group PortSet.Of(port.Protocol, port.Number, port.Number) by $"{port.Address}" into onAddress
            orderby onAddress.Key
            from match in MatchesOf(PortSet.UnionOf(onAddress).Except(open))
            select $"{(onAddress.Key.Length == 0 ? "" : $"{ip} daddr {onAddress.Key} ")}{match} {action}");
    }
}
