using System.Net;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

internal enum RuleAction
{
    Accept,
    Drop,
    Return,
    Jump,
    Goto,
}

/// <summary>A rule of the host's firewall, reduced to what decides about the first packet of a connection to a
/// published port. The parsers leave out rules that match no such packet, or that have no verdict.</summary>
internal sealed record FilterRule
{
    public RuleAction Action { get; init; }

    /// <summary>The chain of a jump or goto.</summary>
    public string Target { get; init; } = "";

    public PortSet Ports { get; init; } = PortSet.All;

    /// <summary>The rule has a condition on the port's number, and not only on the protocol.</summary>
    public bool NamesPorts { get; init; }

    /// <summary>The receiving interfaces, each with an optional <c>*</c> at its end; empty for all.</summary>
    public ImmutableArray<string> Devices { get; init; } = [];

    /// <summary>The sending interface, written like <see cref="Devices"/>.</summary>
    public string OutDevice { get; init; } = "*";

    public IPNetwork? Source { get; init; }

    public IPNetwork? Destination { get; init; }

    /// <summary>The rule has a further condition, which a packet may or may not meet.</summary>
    public bool IsUncertain { get; init; }

    public static bool DeviceMatches(string pattern, string device) => pattern.EndsWith('*')
        ? device.StartsWith(pattern[..^1], StringComparison.Ordinal)
        : pattern == device;

    public FilterRule WithNumbers(PortSet numbers) => this with { Ports = Ports.Intersect(numbers), NamesPorts = true };

    /// <summary>Other protocols than those of published ports leave the rule without ports.</summary>
    public FilterRule WithProtocols(IEnumerable<string> names, bool isNegated)
    {
        var named = PortSet.UnionOf(names.Select(ProtocolName.Parse).OfType<PortProtocol>()
            .Select(protocol => PortSet.Of(protocol, 1, PortSet.LastPort)));
        return this with { Ports = isNegated ? Ports.Except(named) : Ports.Intersect(named) };
    }

    /// <summary>The rule, if the packet is known to meet a condition; or else one that matches nothing.</summary>
    public FilterRule If(bool isMet) => isMet ? this : this with { Ports = PortSet.Empty };
}

/// <summary>A chain of the kernel's input hook, for one IP version.</summary>
/// <param name="Chains">the rules of its table, by chain</param>
/// <param name="Table"><c>FAMILY NAME</c> in nftables; empty for iptables</param>
internal sealed record InputChain(ILookup<string, FilterRule> Chains, string Table, string Name, bool DropsByDefault);
