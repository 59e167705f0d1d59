using Orchestrator.Client.Stacks.Reading;
using static Orchestrator.Client.Kubernetes.Schema.KubernetesSchema;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>Validates a Kubernetes manifest against the schema of the fields that swarmnet knows.</summary>
/// <remarks>A field's type is <c>text</c>, <c>int</c>, <c>bool</c>, <c>map</c> (of texts), an enumeration such as
/// <c>TCP|UDP</c>, the name of a type with fields, or a list such as <c>[text]</c>.</remarks>
internal static class SchemaCheck
{
    /// <summary>Reports unknown fields, wrong types, and the fields that are warned about or refused.</summary>
    public static void Check(Field root, string kind) => CheckMap(root, TypesOf(kind));

    /// <summary>Warns about translatable fields that the translation did not read, so none is lost silently.</summary>
    public static void ReportUnread(Field root, string kind, ManifestProblems problems) =>
        ReportUnread(root, TypesOf(kind), problems);

    /// <summary>The type "Object" has the fields that every object has beside those of its kind.</summary>
    private static TypeRules[] TypesOf(string kind) => [TypesByName[kind], TypesByName["Object"]];

    private static FieldRule? Find(TypeRules[] types, string key) =>
        types.Select(type => type.ByField.GetValueOrDefault(key)).FirstOrDefault(rule => rule is not null);

    private static bool IsEmpty(YamlValue? value) => value
        is null or { IsNull: true } or YamlText { Text: "" } or YamlList { Items.IsEmpty: true }
        or YamlMap { Entries.IsEmpty: true };

    private static void CheckMap(Field map, TypeRules[] types)
    {
        var present = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (key, field) in map.Entries)
        {
            if (field.Value is YamlMap || !IsEmpty(field.Value))
                present.Add(key);
            if (Find(types, key) is not { } rule)
            {
                var known = types.SelectMany(type => type.ByField.Keys).Order(StringComparer.Ordinal).ToArray();
                field.Error("unknown field. " + (Suggestions.DidYouMean(Excerpt.Of(key), known)
                    ?? $"Check its indentation; the fields here are {string.Join(", ", known)}"));
            }
            else if (rule.Support == FieldSupport.Translated)
            {
                CheckValue(field, rule.Type);
            }
            else if (!IsEmpty(field.Value) && !IsDefault(field, rule))
            {
                if (rule.Support == FieldSupport.Warned)
                    field.Warn($"has no effect: {rule.Note}");
                else if (rule.Support == FieldSupport.Refused)
                    field.Error($"is not supported: {rule.Note}");
            }
        }
        foreach (var (key, rule) in types.SelectMany(type => type.ByField))
            if (rule.IsRequired && !present.Contains(key))
                map.Error($"the field {key} is required");
    }

    private static bool IsDefault(Field field, FieldRule rule) =>
        field.Text == rule.Default || (field.Flag is { } flag && flag == PlainScalars.ParseBool(rule.Default));

    private static void CheckValue(Field field, string type)
    {
        if (!field.Exists)
            return;
        if (type is ['[', .. var itemType, ']'])
        {
            if (field.Value is not YamlList)
                field.Error("expected a list (each item starts with -)");
            foreach (var item in field.Items)
                CheckValue(item, itemType);
        }
        else if (type == "map" || TypesByName.ContainsKey(type))
        {
            if (field.Value is not YamlMap)
                field.Error("expected a map (NAME: value, indented further than this key)");
            else if (type != "map")
                CheckMap(field, [TypesByName[type]]);
            else
                foreach (var (_, entry) in field.Entries)
                    CheckValue(entry, "text");
        }
        else if (Expected(field, type) is { } expected)
        {
            // A string may be a secret, so only invalid enumeration values, booleans and numbers are quoted.
            field.Error($"expected {expected}" + (field.Text is { } text ? $", not \"{Excerpt.Of(text)}\"" : ""));
        }
    }

    private static string? Expected(Field field, string type) => type switch
    {
        "text" => field.Value is YamlText ? null : "a string; quote a value that starts with { or [",
        "int" => field.Number <= uint.MaxValue ? null : $"an integer from 0 to {uint.MaxValue}",
        "bool" => field.Flag is not null ? null : "true or false",
        // An enumeration. An empty string counts as absent.
        _ => field.Value is YamlText && (field.Text is null || type.Split('|').Contains(field.Text))
            ? null
            : type.Replace("|", " or ", StringComparison.Ordinal),
    };

    private static void ReportUnread(Field map, TypeRules[] types, ManifestProblems problems)
    {
        foreach (var (key, field) in problems.Skipped.Contains(map.Value!) ? [] : map.Entries)
        {
            if (Find(types, key) is not { Support: FieldSupport.Translated } rule || IsEmpty(field.Value))
                continue;
            if (!problems.Read.Contains(field.Value!))
                field.Warn("has no effect here");
            else if (TypesByName.GetValueOrDefault(rule.Type.Trim('[', ']')) is { } type)
                foreach (var item in field.Value is YamlList ? field.Items : [field])
                    ReportUnread(item, [type], problems);
        }
    }
}
