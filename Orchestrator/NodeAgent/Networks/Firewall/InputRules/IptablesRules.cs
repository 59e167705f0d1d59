using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>Parses the output of <c>iptables -S</c>. Pure.</summary>
internal static partial class IptablesRules
{
    public static InputChain Parse(string[] listing)
    {
        var chains = listing.Where(line => line.StartsWith("-N ", StringComparison.Ordinal))
            .Select(line => line[3..]).ToHashSet(StringComparer.Ordinal);
        var rules =
            from line in listing
            where line.StartsWith("-A ", StringComparison.Ordinal)
            let options = Option().Matches(line)
            let rule = RuleOf(options.Skip(1), chains)
            where rule is { Ports.IsEmpty: false }
            select (Chain: options[0].Groups["value"].Value, Rule: rule!);
        return new(
            rules.ToLookup(pair => pair.Chain, pair => pair.Rule), Table: "", "INPUT",
            DropsByDefault: listing.Contains("-P INPUT DROP"));
    }

    /// <returns>null for a rule without a verdict</returns>
    private static FilterRule? RuleOf(IEnumerable<Match> options, HashSet<string> chains)
    {
        var rule = new FilterRule();
        foreach (var option in options)
        {
            var (name, value) = (option.Groups["name"].Value, option.Groups["value"].Value);
            if (name is not ("-j" or "-g"))
            {
                rule = WithCondition(rule, name, value, option.Groups["not"].Success);
                continue;
            }
            RuleAction? action = value switch
            {
                "ACCEPT" => RuleAction.Accept,
                "DROP" or "REJECT" => RuleAction.Drop,
                "RETURN" => RuleAction.Return,
                _ when chains.Contains(value) => name == "-g" ? RuleAction.Goto : RuleAction.Jump,
                _ => null,
            };
            return action is { } known ? rule with { Action = known, Target = value } : null;
        }
        return null;
    }

    private static FilterRule WithCondition(FilterRule rule, string name, string value, bool isNegated) => name switch
    {
        "-m" or "--comment" or "--limit" or "--limit-burst" => rule, // a rate limit is normally not reached
        "-p" or "--ctproto" => rule.WithProtocols([ProtocolOf(value)], isNegated),
        "--dport" or "--dports" or "--ctorigdstport" => isNegated
            ? rule with { Ports = rule.Ports.Except(NumbersOf(value)) }
            : rule.WithNumbers(NumbersOf(value)),
        "--ctstate" or "--state" => rule.If(value.Split(',').Contains("NEW") != isNegated),
        "--ctdir" => rule.If(value == "ORIGINAL"),
        "--dst-type" => rule.If(value.Split(',').Contains("LOCAL") != isNegated),
        "--tcp-flags" when value.EndsWith(" SYN", StringComparison.Ordinal) => rule.If(!isNegated),
        "-i" when isNegated && value == "lo" => rule,
        "-i" when !isNegated && DeviceName().IsMatch(value) => rule with { Devices = [value.Replace('+', '*')] },
        "-o" when !isNegated => rule with { OutDevice = value.Replace('+', '*') },
        "-s" when !isNegated && IPNetwork.TryParse(value, out var source) => rule with { Source = source },
        "-d" when !isNegated && IPNetwork.TryParse(value, out var target) => rule with { Destination = target },
        _ => rule with { IsUncertain = true },
    };

    private static string ProtocolOf(string value) => value switch
    {
        "6" => "tcp",
        "17" => "udp",
        "132" => "sctp",
        _ => value,
    };

    /// <param name="value">such as <c>80,9000:9010</c></param>
    private static PortSet NumbersOf(string value) => PortSet.UnionOf(
        from ends in value.Split(',').Select(range => range.Split(':'))
        select PortSet.OfNumbers(NumberOf(ends[0]), NumberOf(ends[^1])));

    private static int NumberOf(string text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>An option with all words up to the next one. A quoted word may contain anything.</summary>
    [GeneratedRegex("""
        (?<not>!\ )?(?<name>--?[A-Za-z][\w-]*)
        (?:\ (?<value>"(?:[^"\\]|\\.)*"|[^\s!-]\S*(?:\ [^\s!-]\S*)*))?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Option();

    /// <summary>Only such names are safe to copy into an nftables script.</summary>
    [GeneratedRegex(@"^[A-Za-z0-9_.@-]{1,15}\+?$")]
    private static partial Regex DeviceName();
}
