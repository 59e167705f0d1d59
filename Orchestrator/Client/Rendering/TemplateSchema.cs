using System.Text.Json.Serialization.Metadata;

namespace Orchestrator.Client.Rendering;

/// <summary>The valid fields of a value. Distinguishes a misspelt field from an absent one.</summary>
public sealed class TemplateSchema(IReadOnlyList<string> fields, Func<string, TemplateSchema?> member)
{
    /// <summary>Allows any field. Used for string maps and scalar values.</summary>
    public static TemplateSchema Open { get; } = new([], _ => Open);

    public IReadOnlyList<string> Fields => fields;

    public TemplateSchema? Element { get; private init; }

    /// <summary>null when there is no such field.</summary>
    public TemplateSchema? Member(string field) => member(field);

    /// <summary>The columns of a list.</summary>
    public static TemplateSchema Of(IReadOnlyList<string> fields) =>
        new(fields, name => fields.Contains(name, StringComparer.Ordinal) ? Open : null);

    /// <summary>The properties of an API contract, by their JSON names.</summary>
    public static TemplateSchema Of(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
            return type.ElementType is { } element ? OfElements(type, element) : Open;
        return new(
            type.Properties.Select(property => property.Name).ToList(),
            name => type.Properties.FirstOrDefault(property => property.Name == name) is { } found
                ? Of(type.Options.GetTypeInfo(found.PropertyType))
                : null);
    }

    private static TemplateSchema OfElements(JsonTypeInfo list, Type element)
    {
        var inner = Of(list.Options.GetTypeInfo(element));
        return new([], _ => list.Kind == JsonTypeInfoKind.Dictionary ? inner : null) { Element = inner };
    }
}
