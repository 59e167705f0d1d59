namespace Orchestrator.Core.Model;

/// <summary>The program with which an administrator changes a firewall.</summary>
public enum FirewallTool
{
    Iptables = 0,
    Nftables = 1,
    Ufw = 2,
    Firewalld = 3,
}

/// <summary>One of a host's input chains that drops new connections, as its node has read it. It only serves
/// messages: the kernel decides about packets.</summary>
[MessagePackObject]
public sealed record InputFilter
{
    [Key(0)] public FirewallTool Tool { get; init; }

    [Key(1)] public bool IsIpv6 { get; init; }

    /// <summary>The zone of firewalld, empty for its default one; or <c>FAMILY TABLE CHAIN</c> of nftables.</summary>
    [Key(2)] public string Place { get; init; } = "";

    /// <summary>A <see cref="PortSet"/> of the ports that no rule opens to outside clients.</summary>
    [Key(3)] public string Closed { get; init; } = "";

    public PortSet ClosedAmong(PortSet ports) => ports.Intersect(PortSet.Parse(Closed) ?? PortSet.Empty);

    /// <summary>The commands that open the ports to every client.</summary>
    public IEnumerable<string> CommandsToOpen(PortSet ports) => ports.Spans.SelectMany(CommandsToOpen);

    private string[] CommandsToOpen(PortSpan span)
    {
        var protocol = ProtocolName.Of(span.Protocol);
        var zone = Place.Length == 0 ? "" : $"--zone={Place} ";
        return Tool switch
        {
            FirewallTool.Ufw when span.Protocol != PortProtocol.Sctp => [$"ufw allow {span.Numbers(':')}/{protocol}"],
            // A reload would interrupt traffic, so both the runtime and the permanent rules are changed.
            FirewallTool.Firewalld =>
                [$"firewall-cmd {zone}--add-port={span}", $"firewall-cmd --permanent {zone}--add-port={span}"],
            FirewallTool.Nftables => [$"nft insert rule {Place} {protocol} dport {span.Numbers()} accept"],
            _ => [$"{(IsIpv6 ? "ip6tables" : "iptables")} -I INPUT -p {protocol} --dport {span.Numbers(':')} "
                + "-j ACCEPT"],
        };
    }
}
