using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Orchestrator.Core.Primitives.Firewalls;

/// <summary>Parses <c>ufw status verbose</c>, and suggests the commands that open a node's cluster ports.</summary>
internal sealed partial class Ufw(ILookup<string, string> report) : ActiveFirewall(report)
{
    private const string Anywhere = "Anywhere";

    private readonly bool _allowsByDefault =
        report["ufw"].Any(line => line.StartsWith("Default: allow", StringComparison.Ordinal));

    private readonly Rule[] _rules =
    [
        .. from line in report["ufw"]
           let match = RuleLine().Match(line)
           where match.Success
           select new Rule(
               match.Groups["ports"].Value, match.Groups["device"].Value, match.Groups["source"].Value,
               match.Groups["v6"].Success, match.Groups["allow"].Success),
    ];

    public override string Name => "ufw";

    private protected override bool Allows(Inbound traffic) => RulesFor(traffic).FirstOrDefault()?.Allows
        ?? _allowsByDefault;

    private protected override IEnumerable<string> CommandsToUnblock(IReadOnlyList<Inbound> blocked)
    {
        foreach (var traffic in blocked)
        {
            var denial = RulesFor(traffic).FirstOrDefault();
            var ports = $"{traffic.Port}/{traffic.Protocol}";
            // The TCP port authenticates its clients, so it is opened to all. A deny rule is lifted only for the peer.
            var source = traffic.Protocol == "tcp" && denial is null ? null : traffic.Source?.ToString();
            // The first matching rule wins, so the new rule is prepended. The exception is a deny rule with the same
            // ports and source: "ufw allow" replaces that rule, and "ufw prepend allow" does not.
            var replaces = denial is { Device: "" } && denial.Ports == ports && denial.Source == (source ?? Anywhere);
            var command = denial is null || replaces ? "ufw allow" : "ufw prepend allow";
            yield return source is null
                ? $"{command} {ports}"
                : $"{command} from {source} to any port {traffic.Port} proto {traffic.Protocol}";
        }
    }

    private IEnumerable<Rule> RulesFor(Inbound traffic)
    {
        var rules = _rules.Where(rule => rule.Ports.Length == 0 || traffic.IsTo(rule.Ports));
        if (traffic.Source is null)
            return rules.Where(rule => rule.Allows || rule.Source == Anywhere);
        var (device, isIpv6) = (InterfaceOf(traffic), traffic.Source.AddressFamily == AddressFamily.InterNetworkV6);
        return rules.Where(rule => (rule.Device.Length == 0 || rule.Device == device)
            && (rule.Source == Anywhere ? rule.IsIpv6 == isIpv6 : traffic.IsFrom(rule.Source)));
    }

    /// <summary>Matches <c>2377/tcp on eth0  ALLOW IN  10.0.0.0/8</c>. A rule's destination address is assumed to be
    /// the node's.</summary>
    [GeneratedRegex("""
        ^(?:(?:\S+\ )?(?<ports>\d+(?:[,:]\d+)*(?:/[a-z]+)?)|Anywhere|[\da-f.:]+(?:/\d+)?)
        (?:\ \(.*\))?(?:\ on\ (?<device>\S+))?\ +(?:(?<allow>ALLOW|LIMIT)|DENY|REJECT)\ IN
        \ +(?<source>\S+)(?<v6>\ \(v6\))?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex RuleLine();

    /// <param name="Ports">empty for all</param>
    private sealed record Rule(string Ports, string Device, string Source, bool IsIpv6, bool Allows);
}
