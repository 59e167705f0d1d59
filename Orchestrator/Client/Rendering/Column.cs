using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <param name="Field">the column's name in templates and JSON</param>
/// <param name="IsShown">whether the default table has the column; templates and JSON always have it</param>
public sealed record Column<T>(string Field, string Header, Func<T, string> Value, bool IsShown = true)
{
    /// <summary>An exact value for scripts, beside a column that rounds it or puts it in words.</summary>
    /// <param name="exact">a number, or <see cref="JsonText.Time"/>; null if there is none</param>
    public Column(string field, Func<T, JsonNode?> exact)
        : this(field, field.ToUpperInvariant(), row => TemplateValues.ToText(exact(row)), IsShown: false) =>
        Exact = exact;

    internal Func<T, JsonNode?>? Exact { get; init; }

    internal JsonNode? JsonOf(T row) => Exact is null ? Value(row) : Exact(row);
}
