using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

internal static class TemplateValues
{
    public static string ToText(JsonNode? value) => value switch
    {
        null => "<no value>",
        JsonValue leaf when leaf.GetValueKind() == JsonValueKind.String => leaf.GetValue<string>(),
        JsonArray list => $"[{string.Join(' ', list.Select(ToText))}]",
        JsonObject map => $"map[{string.Join(' ', map.Select(pair => $"{pair.Key}:{ToText(pair.Value)}"))}]",
        _ => JsonText.Compact(value),
    };

    public static bool IsTrue(JsonNode? value) =>
        value is JsonValue ? ToText(value) is not ("" or "false" or "0") : Count(value) > 0;

    public static int Count(JsonNode? value) => value switch
    {
        null => 0,
        JsonArray list => list.Count,
        JsonObject map => map.Count,
        _ => ToText(value).Length,
    };

    public static IEnumerable<JsonNode?> Elements(JsonNode? value) => value switch
    {
        null => [],
        JsonArray list => list,
        JsonObject map => map.Select(pair => pair.Value),
        _ => [value],
    };
}
