using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

public static class JsonText
{
    public static string Compact(JsonNode? node) => Write(node, new());

    public static string Indented(JsonNode? node) => Write(node, new() { Indented = true, IndentSize = 4 });

    public static string TabIndented(JsonNode node) =>
        Write(node, new() { Indented = true, IndentSize = 1, IndentCharacter = '\t' });

    /// <typeparam name="T">a type that <see cref="WireJson"/> lists</typeparam>
    public static JsonNode? NodeOf<T>(T dto) => JsonSerializer.SerializeToNode(dto, typeof(T), WireJson.Default);

    /// <summary>RFC 3339 in UTC, with a fixed length, so that times sort as text. Null for an unset time.</summary>
    public static JsonNode? Time(DateTimeOffset? time) =>
        time is { Year: > 1 } known ? known.UtcDateTime.ToString("O", CultureInfo.InvariantCulture) : null;

    private static string Write(JsonNode? node, JsonWriterOptions options)
    {
        if (node is null)
            return "null";
        using var buffer = new MemoryStream();
        options.NewLine = "\n";
        options.Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping;
        using (var writer = new Utf8JsonWriter(buffer, options))
            node.WriteTo(writer);
        return Encoding.UTF8.GetString(buffer.ToArray());
    }
}
