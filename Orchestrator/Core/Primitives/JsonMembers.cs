using System.Text.Json;

namespace Orchestrator.Core.Primitives;

/// <summary>Reads JSON whose shape is not guaranteed. A missing member is undefined, and its text empty.</summary>
public static class JsonMembers
{
    public static JsonElement Member(this JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    public static string Text(this JsonElement parent, string name) =>
        parent.Member(name) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";
}
