namespace Orchestrator.Client.Kubernetes.Schema;

internal enum FieldSupport
{
    Translated,

    /// <summary>It only describes the object, or Kubernetes itself writes it.</summary>
    Informational,

    Warned,
    Refused,
}

/// <param name="Name">several names that share the rule are separated by commas</param>
/// <param name="Note">for the manual, and the text of the warning or error</param>
internal sealed record FieldRule(string Name, FieldSupport Support, string Note)
{
    /// <summary>If translated: text, int, bool, map, an enumeration A|B, a type name, or a list [T].</summary>
    public string Type { get; init; } = "";

    public bool IsRequired { get; init; }

    /// <summary>The value that is neither warned about nor refused; by default <c>false</c>.</summary>
    public string Default { get; init; } = "false";

    /// <param name="type">ends in <c>!</c> if the field is required</param>
    public static FieldRule Use(string name, string type, string note = "") =>
        new(name, FieldSupport.Translated, note) { Type = type.TrimEnd('!'), IsRequired = type.EndsWith('!') };

    public static FieldRule Info(string name, string note = "") => new(name, FieldSupport.Informational, note);

    public static FieldRule Warn(string name, string note, string unless = "false") =>
        new(name, FieldSupport.Warned, note) { Default = unless };

    public static FieldRule Refuse(string name, string note, string unless = "false") =>
        new(name, FieldSupport.Refused, note) { Default = unless };
}

internal sealed record TypeRules(string Name, params FieldRule[] Rules)
{
    public IReadOnlyDictionary<string, FieldRule> ByField { get; } = Rules
        .SelectMany(rule => rule.Name.Split(", ").Select(field => KeyValuePair.Create(field, rule)))
        .ToDictionary(StringComparer.Ordinal);
}

/// <param name="Name">several kinds that share the rule are separated by commas</param>
/// <param name="Versions">the supported API versions of a translated kind, the current one first</param>
internal sealed record KindRule(string Name, FieldSupport Support, string Note, params string[] Versions);
