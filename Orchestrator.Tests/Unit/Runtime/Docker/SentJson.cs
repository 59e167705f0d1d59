using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>What an engine was told.</summary>
internal static class SentJson
{
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Leaves out what an engine takes for "not said": false, 0, and empty texts, lists and objects.</summary>
    public static string Said(JsonNode? sent) => Meant(sent)?.ToJsonString(Plain) ?? "";

    private static JsonNode? Meant(JsonNode? node)
    {
        switch (node)
        {
            case JsonObject members:
                var said = members.Select(member => KeyValuePair.Create(member.Key, Meant(member.Value)))
                    .Where(member => member.Value is not null).ToArray();
                return said.Length == 0 ? null : new JsonObject(said);
            case null or JsonArray { Count: 0 }:
                return null;
            default:
                return node.ToJsonString() is "false" or "0" or "\"\"" ? null : node.DeepClone();
        }
    }
}
