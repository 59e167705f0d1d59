using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

public static class SingleView
{
    public static void Write(TextWriter output, JsonNode value, TemplateSchema schema, string format)
    {
        if (format == "json")
            output.WriteLine(JsonText.Compact(value));
        else
            FormatOption.Printer(output, format, schema)(value);
    }
}
