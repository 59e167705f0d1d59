using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>Translates the administrator's explicit rules in iptables' <c>FORWARD</c> chain, such as those of
/// <c>ufw route allow</c>, into nftables rules that exempt their clients from the input rules. Pure.</summary>
/// <remarks>A rule is explicit if it names a port or a source, or is one of ufw's route rules. Others are defaults,
/// such as the one that accepts all forwarded traffic for Docker's sake. A rule that is not fully understood opens
/// nothing. Exempt packets still pass the real chain.</remarks>
internal sealed class ForwardRules
{
    private const string DockerUser = "DOCKER-USER";

    /// <summary>The destination that <see cref="HostChains"/> shows to the chain.</summary>
    private static readonly IPAddress RouterAlias = IPAddress.Parse("172.17.255.2");

    private readonly ILookup<string, FilterRule> _chains;
    private readonly bool _isIpv6;
    private readonly List<string> _rules = [];
    private int _countToLastAccept;

    public ForwardRules(ILookup<string, FilterRule> chains, bool isIpv6)
    {
        (_chains, _isIpv6) = (chains, isIpv6);
        Translate("FORWARD", PortSet.All, conditions: "", isExplicit: false);
    }

    /// <summary>The rules, one per line. <c>accept</c> exempts a client, and <c>return</c> does not.</summary>
    public string Text => string.Join('\n', _rules.Take(_countToLastAccept));

    /// <summary>The ports that a rule names and opens to some or all clients.</summary>
    public PortSet Opened { get; private set; } = PortSet.Empty;

    private void Translate(string chain, PortSet ports, string conditions, bool isExplicit)
    {
        foreach (var rule in _chains[chain].Where(IsForRouter))
        {
            var (hit, all) = (ports.Intersect(rule.Ports), conditions + ConditionsOf(rule));
            if (hit.IsEmpty)
                continue;
            if (rule.IsUncertain)
            {
                // Later rules of this chain apply only to the clients that do not leave it here.
                ports = rule.Action is RuleAction.Return or RuleAction.Goto ? ports.Except(hit) : ports;
                continue;
            }
            var namesClients = isExplicit || rule.NamesPorts || rule.Source is not null
                || chain.EndsWith("-user-forward", StringComparison.Ordinal);
            switch (rule.Action)
            {
                // In Docker's chain for administrators, returning is the way to admit a port.
                case RuleAction.Return when chain == DockerUser && rule.NamesPorts:
                case RuleAction.Accept when namesClients:
                    Add(all, hit, "accept");
                    _countToLastAccept = _rules.Count;
                    Opened = rule.NamesPorts ? Opened.Union(hit) : Opened;
                    break;
                case RuleAction.Jump or RuleAction.Goto
                    when rule.Target == DockerUser || !rule.Target.StartsWith("DOCKER", StringComparison.Ordinal):
                    Translate(rule.Target, hit, all, namesClients);
                    break;
                case RuleAction.Return when all == conditions:
                    ports = ports.Except(hit);
                    break;
                case RuleAction.Return or RuleAction.Drop:
                    Add(all, hit, "return");
                    break;
            }
        }
    }

    private bool IsForRouter(FilterRule rule) => FilterRule.DeviceMatches(rule.OutDevice, "sn0")
        && rule.Destination?.Contains(_isIpv6 ? UplinkRange.Default6.Router : RouterAlias) != false;

    private string ConditionsOf(FilterRule rule) => string.Concat(rule.Devices.Select(name => $"iifname \"{name}\" "))
        + (rule.Source is { } source ? $"{(_isIpv6 ? "ip6" : "ip")} saddr {source} " : "");

    private void Add(string conditions, PortSet ports, string verdict) => _rules.AddRange(
        PortSet.All.Except(ports).IsEmpty
            ? [conditions + verdict]
            : InputGate.MatchesOf(ports).Select(match => $"{conditions}{match} {verdict}"));
}
