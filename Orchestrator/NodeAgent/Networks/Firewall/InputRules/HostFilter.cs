using System.Text.RegularExpressions;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>What the host's programs print about its firewall and its interfaces.</summary>
internal sealed record FirewallListings
{
    /// <summary>The lines of <c>iptables -S</c>.</summary>
    public string[] Iptables { get; init; } = [];

    public string[] Ip6tables { get; init; } = [];

    /// <summary>Empty if the ruleset cannot be listed.</summary>
    public string NftJson { get; init; } = "";

    public ImmutableArray<HostDevice> Devices { get; init; } = [];

    /// <summary>The interfaces of the default routes.</summary>
    public ImmutableArray<string> Uplinks { get; init; } = [];
}

/// <summary>What swarmnet needs to know about the host's firewall. Pure.</summary>
internal sealed partial record HostFilter
{
    private const int MaxPlaceLength = 200;

    public static HostFilter None { get; } = new();

    /// <summary>The interfaces on which outside clients can arrive, by index.</summary>
    public ImmutableSortedDictionary<int, string> Devices { get; init; } = ImmutableSortedDictionary<int, string>.Empty;

    /// <summary>The engine's bridges, on which local containers call.</summary>
    public ImmutableArray<string> EngineBridges { get; init; } = [];

    /// <inheritdoc cref="ForwardRules.Text"/>
    public string ForwardRules4 { get; init; } = "";

    public string ForwardRules6 { get; init; } = "";

    /// <summary>The cluster's open ports are open over IPv4 only: see <see cref="FirewallPlan.ClosesIpv6"/>.</summary>
    public bool ClosesIpv6 { get; init; }

    /// <summary>For the managers.</summary>
    public ImmutableArray<InputFilter> Report { get; init; } = [];

    public static HostFilter Of(FirewallListings host)
    {
        var (chain4, chain6) = (IptablesRules.Parse(host.Iptables), IptablesRules.Parse(host.Ip6tables));
        var forward4 = new ForwardRules(chain4.Chains, isIpv6: false);
        var forward6 = new ForwardRules(chain6.Chains, isIpv6: true);
        // A container's interface is disabled and has no address while it passes through the host's namespace.
        var isBridge = host.Devices.Where(device => device is { HasMaster: false, Name: not ("lo" or "sn0") })
            .Where(device => !device.IsDisabled || !device.Addresses.IsEmpty)
            .Where(device => SafeName().IsMatch(device.Name)).ToLookup(device => EngineBridge().IsMatch(device.Name));

        List<InputFilter> report = [];
        var limited4 = AddToReport(chain4, isIpv6: false, forward4.Opened);
        // A port that is open to chosen IPv4 clients is not meant to be open over IPv6.
        if (isBridge[false].SelectMany(device => device.Addresses).Any(ip => ip.Version() == 6 && !ip.IsIPv6LinkLocal))
            AddToReport(chain6, isIpv6: true, forward6.Opened.Union(limited4));
        return new()
        {
            Devices = isBridge[false].ToImmutableSortedDictionary(device => device.Index, device => device.Name),
            EngineBridges = [.. isBridge[true].Select(device => device.Name)],
            ForwardRules4 = forward4.Text,
            ForwardRules6 = forward6.Text,
            ClosesIpv6 = FirewallPlan.ClosesIpv6(host.Ip6tables),
            Report = [.. report],
        };

        PortSet AddToReport(InputChain iptables, bool isIpv6, PortSet opened)
        {
            var limited = opened;
            var others = host.NftJson.Length == 0 ? [] : NftablesRules.Parse(host.NftJson, isIpv6);
            foreach (var chain in others.Prepend(iptables))
            {
                var walk = new ChainWalk(chain, host.Uplinks);
                limited = limited.Union(walk.Limited);
                if (walk.Closed.Except(opened) is { IsEmpty: false } closed)
                    report.Add(ToolOf(chain, walk.Entered) with { IsIpv6 = isIpv6, Closed = $"{closed}" });
            }
            return limited;
        }
    }

    /// <summary>Whether <see cref="InputGate"/> would write the same rules.</summary>
    public bool HasSameGate(HostFilter other) =>
        Devices.SequenceEqual(other.Devices) && EngineBridges.SequenceEqual(other.EngineBridges)
        && ForwardRules4 == other.ForwardRules4 && ForwardRules6 == other.ForwardRules6
        && ClosesIpv6 == other.ClosesIpv6;

    private static InputFilter ToolOf(InputChain chain, HashSet<string> entered)
    {
        if (chain.Table == "inet firewalld" || entered.Contains("INPUT_ZONES"))
        {
            var zones = entered.Select(name => ZoneChain().Match(name).Groups["zone"].Value);
            var zone = zones.Where(name => name.Length > 0).MinBy(name => name.Length);
            return new() { Tool = FirewallTool.Firewalld, Place = zone ?? "" };
        }
        var place = $"{chain.Table} {chain.Name}";
        if (chain.Table.Length > 0)
            return new() { Tool = FirewallTool.Nftables, Place = place[..Math.Min(place.Length, MaxPlaceLength)] };
        var isUfw = entered.Contains("ufw-user-input") || entered.Contains("ufw6-user-input");
        return new() { Tool = isUfw ? FirewallTool.Ufw : FirewallTool.Iptables };
    }

    /// <summary>The chain of a zone of firewalld. Its other chains have longer names.</summary>
    [GeneratedRegex("^(filter_)?IN_(?!policy_|pol_|allow-host-ipv6)(?<zone>.+)$")]
    private static partial Regex ZoneChain();

    [GeneratedRegex("^(docker.*|br-[0-9a-f]{12})$")]
    private static partial Regex EngineBridge();

    /// <summary>A name that scripts for <c>nft</c> and <c>tc</c> can quote.</summary>
    [GeneratedRegex("""^[^"\\#*]+$""")]
    private static partial Regex SafeName();
}
