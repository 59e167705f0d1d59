using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <summary>Prints objects as <c>inspect</c> does: as an indented or compact JSON list, or with a template.</summary>
public static class ObjectView
{
    public static void Write(TextWriter output, IReadOnlyList<JsonNode> objects, TemplateSchema schema, string? format)
    {
        if (string.IsNullOrEmpty(format) || format == "json")
        {
            var list = new JsonArray([.. objects.Select(obj => obj.DeepClone())]);
            output.WriteLine(format == "json" ? JsonText.Compact(list) : JsonText.Indented(list));
            return;
        }
        var print = FormatOption.Printer(output, format, schema);
        foreach (var obj in objects)
            print(obj);
    }
}
