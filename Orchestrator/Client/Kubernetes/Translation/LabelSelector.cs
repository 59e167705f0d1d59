using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes.Translation;

internal sealed record LabelRequirement(string Key, string Operator, string[] Values)
{
    public static LabelRequirement Of(Field field)
    {
        var requirement = new LabelRequirement(field["key"].Text!, field["operator"].Text!, field["values"].Texts);
        if (requirement.Operator is not ("Exists" or "DoesNotExist") && requirement.Values.Length == 0)
            field.Error($"the operator {requirement.Operator} needs values");
        return requirement;
    }

    public bool Matches(IReadOnlyDictionary<string, string> labels) => Operator switch
    {
        "In" => labels.TryGetValue(Key, out var value) && Values.Contains(value),
        "NotIn" => !labels.TryGetValue(Key, out var value) || !Values.Contains(value),
        "Exists" => labels.ContainsKey(Key),
        _ => !labels.ContainsKey(Key),
    };
}

/// <summary>A Kubernetes label selector. One without requirements selects everything.</summary>
internal sealed record LabelSelector(LabelRequirement[] Requirements)
{
    public static LabelSelector OfMap(Field labels) =>
        new([.. labels.Map.Select(label => new LabelRequirement(label.Key, "In", [label.Value]))]);

    public static LabelSelector Of(Field selector)
    {
        var expressions = selector["matchExpressions"].Items;
        foreach (var comparison in expressions.Where(item => item["operator"].Text is "Gt" or "Lt"))
            comparison["operator"].Error("only node selectors can compare numbers");
        return new([.. OfMap(selector["matchLabels"]).Requirements, .. expressions.Select(LabelRequirement.Of)]);
    }

    public bool Matches(IReadOnlyDictionary<string, string> labels) =>
        Array.TrueForAll(Requirements, requirement => requirement.Matches(labels));
}
