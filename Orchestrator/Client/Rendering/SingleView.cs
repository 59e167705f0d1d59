using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

public static class SingleView
{
    public static void Write(TextWriter output, JsonNode value, TemplateSchema schema, string format) =>
        output.WriteLine(format == "json" ? JsonText.Compact(value) : FormatOption.Parse(format, schema)(value));
}
