using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Reads and edits Docker's JSON untyped, so that fields of any API version pass through unchanged.</summary>
/// <remarks>A missing field, or one of another type, reads as empty: the engine validates it.</remarks>
internal static class JsonTree
{
    /// <exception cref="ApiException">two spellings of a field disagree, so a check could miss the engine's</exception>
    public static async Task<JsonObject> ReadAsync(HttpContext http)
    {
        var body = await RequestBody.ReadAsync(http, JsonTreeContext.Default.JsonObject);
        foreach (var values in body.GroupBy(field => field.Key, field => field.Value, StringComparer.OrdinalIgnoreCase))
            if (values.Skip(1).Any(value => !JsonNode.DeepEquals(value, values.First())))
                throw ApiException.Bad($"{values.Key}: the field is given twice");
        return body;
    }

    public static Task RespondAsync(HttpContext http, JsonNode value, int status = StatusCodes.Status200OK) =>
        Respond.JsonAsync(http, status, value, JsonTreeContext.Default.JsonNode);

    /// <summary>Ignores case when no field has the exact name, as the engine does.</summary>
    public static JsonNode? Field(this JsonNode? node, string name)
    {
        if (node is not JsonObject fields)
            return null;
        return fields.TryGetPropertyValue(name, out var exact) ? exact : FindIgnoringCase(fields, name).Value;
    }

    public static void Set(this JsonObject fields, string name, JsonNode? value) =>
        fields[FindIgnoringCase(fields, name).Key ?? name] = value;

    private static KeyValuePair<string, JsonNode?> FindIgnoringCase(JsonObject fields, string name) =>
        fields.FirstOrDefault(field => field.Key.Equals(name, StringComparison.OrdinalIgnoreCase));

    public static string Text(this JsonNode? node, string name) => node.Field(name).Text();

    public static string Text(this JsonNode? node) =>
        node is JsonValue value && value.TryGetValue<string>(out var text) ? text : "";

    public static long Number(this JsonNode? node, string name) =>
        node.Field(name) is JsonValue value && value.TryGetValue<long>(out var number) ? number : 0;

    public static bool IsTrue(this JsonNode? node, string name) =>
        node.Field(name)?.GetValueKind() == JsonValueKind.True;

    /// <summary>A copy of the array's items, so the array may change meanwhile.</summary>
    public static JsonNode[] Items(this JsonNode? node) => node is JsonArray items ? [.. items.OfType<JsonNode>()] : [];

    public static KeyValuePair<string, JsonNode?>[] Members(this JsonNode? node) =>
        node is JsonObject fields ? [.. fields] : [];

    public static ImmutableArray<string> Texts(this JsonNode? node, string name) =>
        [.. node.Field(name).Items().Select(item => item.Text())];

    public static ImmutableSortedDictionary<string, string> Map(this JsonNode? node, string name) =>
        StringMap.Empty.SetItems(
            node.Field(name).Members().Select(member => KeyValuePair.Create(member.Key, member.Value.Text())));

    public static JsonArray ToJson(this IEnumerable<JsonNode> items) =>
        new([.. items.Select(item => item.Parent is null ? item : item.DeepClone())]);

    public static JsonArray ToJson(this IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode)text)]);

    public static JsonObject ToJson(this IReadOnlyDictionary<string, string> map) =>
        new(map.Select(pair => KeyValuePair.Create(pair.Key, (JsonNode?)pair.Value)));
}

[JsonSourceGenerationOptions(AllowDuplicateProperties = false)]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(JsonNode))]
internal sealed partial class JsonTreeContext : JsonSerializerContext;
