using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Normalizes the JSON that was sent to an engine.</summary>
internal static class SentJson
{
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Omits values that an engine treats as unset: false, 0, and empty strings, lists and objects.</summary>
    public static string Said(JsonNode? sent) => Prune(sent)?.ToJsonString(Plain) ?? "";

    private static JsonNode? Prune(JsonNode? node)
    {
        switch (node)
        {
            case JsonObject members:
                var kept = members.Select(member => KeyValuePair.Create(member.Key, Prune(member.Value)))
                    .Where(member => member.Value is not null).ToArray();
                return kept.Length == 0 ? null : new JsonObject(kept);
            case null or JsonArray { Count: 0 }:
                return null;
            default:
                return node.ToJsonString() is "false" or "0" or "\"\"" ? null : node.DeepClone();
        }
    }
}
