using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>Parses the input chains of <c>nft -j list ruleset</c>, except those of iptables and swarmnet. Pure.
/// </summary>
internal static class NftablesRules
{
    public static IEnumerable<InputChain> Parse(string listing, bool isIpv6)
    {
        var objects = Nftables.ObjectsIn(listing).ToLookup(listed => listed.Name, listed => listed.Value);
        foreach (var chain in objects["chain"].Where(chain => Text(chain, "hook") == "input"))
        {
            var (family, table, name) = (Text(chain, "family"), Text(chain, "table"), Text(chain, "name"));
            if ((family != "inet" && family != (isIpv6 ? "ip6" : "ip")) || (family != "inet" && name == "INPUT")
                || table.StartsWith("swarmnet", StringComparison.Ordinal))
                continue;
            var rules =
                from listed in objects["rule"]
                where Text(listed, "family") == family && Text(listed, "table") == table
                from rule in RulesOf(Child(listed, "expr"), isIpv6)
                where !rule.Ports.IsEmpty
                select (Chain: Text(listed, "chain"), Rule: rule);
            yield return new(
                rules.ToLookup(pair => pair.Chain, pair => pair.Rule), $"{family} {table}", name,
                DropsByDefault: Text(chain, "policy") == "drop");
        }
    }

    /// <returns>one rule for each element of a verdict map; none without a verdict</returns>
    private static IEnumerable<FilterRule> RulesOf(JsonElement statements, bool isIpv6)
    {
        var rule = new FilterRule();
        foreach (var statement in Items(statements))
        {
            if (WithVerdict(rule, statement) is { } complete)
                return [complete];
            if (Child(statement, "vmap") is { ValueKind: JsonValueKind.Object } map)
                return Items(Child(Child(map, "data"), "set")).Select(Items)
                    .Where(pair => pair.Length == 2)
                    .Select(pair => WithVerdict(WithMatch(rule, Child(map, "key"), "==", pair[0], isIpv6), pair[1]))
                    .OfType<FilterRule>();
            if (Child(statement, "match") is { ValueKind: JsonValueKind.Object } match)
                rule = WithMatch(rule, Child(match, "left"), Text(match, "op"), Child(match, "right"), isIpv6);
            else if (!Has(statement, "counter") && !Has(statement, "log") && !IsRateLimit(statement))
                rule = rule with { IsUncertain = true };
        }
        return [];
    }

    /// <summary>A limit that is normally not reached, so that its rule matches.</summary>
    private static bool IsRateLimit(JsonElement statement) =>
        Has(statement, "limit") && Child(Child(statement, "limit"), "inv").ValueKind != JsonValueKind.True;

    private static FilterRule? WithVerdict(FilterRule rule, JsonElement statement)
    {
        var name = statement.ValueKind == JsonValueKind.Object
            ? statement.EnumerateObject().Select(property => property.Name).FirstOrDefault("")
            : "";
        RuleAction? action = name switch
        {
            "accept" => RuleAction.Accept,
            "drop" or "reject" => RuleAction.Drop,
            "return" => RuleAction.Return,
            "jump" => RuleAction.Jump,
            "goto" => RuleAction.Goto,
            _ => null,
        };
        return action is { } known
            ? rule with { Action = known, Target = Text(Child(statement, name), "target") }
            : null;
    }

    private static FilterRule WithMatch(FilterRule rule, JsonElement left, string op, JsonElement right, bool isIpv6)
    {
        var (header, field) = (Text(Child(left, "payload"), "protocol"), Text(Child(left, "payload"), "field"));
        rule = header switch // a field of a header implies that header
        {
            "" or "th" => rule,
            "ip" or "ip6" => rule.If(isIpv6 == (header == "ip6")),
            "ether" => rule with { IsUncertain = true },
            _ => rule.WithProtocols([header], isNegated: false),
        };
        JsonElement[] values = [.. Items(Has(right, "set") ? Child(right, "set") : right).DefaultIfEmpty(right)];
        string[] words = [.. values.Select(value => value.ToString())];
        var isNegated = op == "!=";
        var key = field + Text(Child(left, "meta"), "key") + Text(Child(left, "ct"), "key");
        if (words.Any(word => word.StartsWith('@')) || (op is not ("==" or "!=" or "in") && key != "dport"))
            return rule with { IsUncertain = true, NamesPorts = rule.NamesPorts || key == "dport" || key.Length == 0 };
        return key switch
        {
            "dport" when isNegated => rule with { Ports = rule.Ports.Except(NumbersOf(values, "==")) },
            "dport" => rule.WithNumbers(NumbersOf(values, op)),
            "protocol" or "nexthdr" when header.Length > 0 => rule.WithProtocols(words, isNegated),
            "l4proto" => rule.WithProtocols(words, isNegated),
            "nfproto" => rule.If(words.Contains(isIpv6 ? "ipv6" : "ipv4") != isNegated),
            "state" => rule.If(words.Contains("new") != isNegated),
            "status" when words is ["dnat"] => rule.If(isNegated),
            "iif" or "iifname" when !isNegated => rule with { Devices = [.. words] },
            "iif" or "iifname" when words is ["lo"] => rule,
            // A concatenation may include the port, so that such a rule can open any.
            _ => rule with { IsUncertain = true, NamesPorts = rule.NamesPorts || Has(left, "concat") },
        };
    }

    private static PortSet NumbersOf(JsonElement[] values, string op) => PortSet.UnionOf(
        from value in values
        let ends = Items(Child(value, "range")).DefaultIfEmpty(value)
            .Select(end => end.ValueKind == JsonValueKind.Number ? end.GetInt64() : 0).ToArray()
        select op switch
        {
            ">" => PortSet.OfNumbers(ends[0] + 1, PortSet.LastPort),
            ">=" => PortSet.OfNumbers(ends[0], PortSet.LastPort),
            "<" => PortSet.OfNumbers(1, ends[0] - 1),
            "<=" => PortSet.OfNumbers(1, ends[0]),
            _ => PortSet.OfNumbers(ends[0], ends[^1]),
        });

    private static bool Has(JsonElement parent, string name) =>
        Child(parent, name).ValueKind != JsonValueKind.Undefined;

    /// <returns>an undefined element if there is no such property</returns>
    private static JsonElement Child(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var child) ? child : default;

    private static string Text(JsonElement parent, string name) => Child(parent, name).ToString();

    private static JsonElement[] Items(JsonElement array) =>
        array.ValueKind == JsonValueKind.Array ? [.. array.EnumerateArray()] : [];
}
