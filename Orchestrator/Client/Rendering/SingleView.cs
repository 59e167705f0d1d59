using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <summary>Prints a single object, as JSON or through a template.</summary>
public static class SingleView
{
    public static void Write(TextWriter output, JsonNode value, TemplateSchema schema, string format) =>
        output.WriteLine(format == "json"
            ? JsonText.Compact(value)
            : FormatOption.Render(FormatOption.Parse(format), format, value, schema));
}
