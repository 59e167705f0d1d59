using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Node selectors as placement constraints. A <c>~</c> after the operator makes a constraint soft.</summary>
internal static class NodeTerms
{
    public const string Hostname = "node.hostname";

    private const string Role = "node.role";

    public static string KeyOf(string label, Field source)
    {
        if (!HasOnly(label, "-_./"))
            source.Error($"\"{Excerpt.Of(label)}\" is not a valid label name");
        return label.Replace("beta.kubernetes.io/", "kubernetes.io/", StringComparison.Ordinal) switch
        {
            "kubernetes.io/os" => "node.platform.os",
            "kubernetes.io/arch" => "node.platform.arch",
            "kubernetes.io/hostname" or "metadata.name" => Hostname,
            "node-role.kubernetes.io/control-plane" or "node-role.kubernetes.io/master" => Role,
            _ => $"node.labels.{label}",
        };
    }

    /// <summary>Kubernetes ORs terms, but constraints are ANDed: only "In" terms on one label can be merged.</summary>
    public static IEnumerable<string> Required(Field selector)
    {
        var terms = selector["nodeSelectorTerms"].Items.Select(RequirementsOf).ToArray();
        var rules = terms.SelectMany(term => term).ToArray();
        if (terms.Length <= 1)
            return [.. rules.Select(rule => Constraint(rule, selector))];
        if (terms.All(term => term is [{ Operator: "In" }]) && rules.All(rule => rule.Key == rules[0].Key))
            return [Constraint(rules[0] with { Values = [.. rules.SelectMany(rule => rule.Values)] }, selector)];
        selector["nodeSelectorTerms"].Error("alternative terms are supported only if each lists values of the same "
            + "label: give the nodes one label, and select it in a single term");
        return [];
    }

    public static IEnumerable<string> Preferred(Field term)
    {
        foreach (var rule in RequirementsOf(term))
        {
            CheckValues(rule, term);
            var (key, op) = (KeyOf(rule.Key, term), rule.Operator is "In" or "Exists" ? "==~" : "!=~");
            if (key == Role)
                yield return $"{Role}{op}manager";
            else if (rule.Operator is "Gt" or "Lt")
                term.Warn("has no effect: a preference cannot compare numbers");
            else
                yield return key + op + (rule.Values.Length == 0 ? "*" : AnyOf(Values(rule, key)));
        }
    }

    /// <summary>A pattern for the values. They contain no special character other than the dot.</summary>
    public static string AnyOf(string[] values) => values is [{ Length: > 0 } only]
        ? only
        : $"/^({string.Join('|', values).Replace(".", "[.]", StringComparison.Ordinal)})$/";

    public static string Constraint(LabelRequirement rule, Field source)
    {
        CheckValues(rule, source);
        var key = KeyOf(rule.Key, source);
        if (key == Role)
            return rule.Operator is "In" or "Exists" ? "node.role==manager" : "node.role!=manager";
        var values = Values(rule, key);
        return rule.Operator switch
        {
            "In" when values is [""] => $"{key} exists", // in Kubernetes, a label with an empty value is a marker
            "In" => $"{key}=={AnyOf(values)}",
            "NotIn" => $"{key}!={AnyOf(values)}",
            "Exists" => $"{key} exists",
            "DoesNotExist" => $"{key} !exists",
            "Gt" => $"{key}>{values.FirstOrDefault()}",
            _ => $"{key}<{values.FirstOrDefault()}",
        };
    }

    private static void CheckValues(LabelRequirement rule, Field source)
    {
        foreach (var value in rule.Values.Where(value => !HasOnly(value, "-_.")))
            source.Error($"\"{Excerpt.Of(value)}\" is not a valid label value");
    }

    private static LabelRequirement[] RequirementsOf(Field term) =>
        [.. term["matchExpressions"].Items.Concat(term["matchFields"].Items).Select(LabelRequirement.Of)];

    /// <summary>Nodes report their architecture as the kernel names it.</summary>
    private static string[] Values(LabelRequirement rule, string key) => key != "node.platform.arch" ? rule.Values
        : [.. rule.Values.Select(value => value switch { "amd64" => "x86_64", "arm64" => "aarch64", _ => value })];

    private static bool HasOnly(string text, string punctuation) =>
        text.All(c => char.IsAsciiLetterOrDigit(c) || punctuation.Contains(c));
}
