using System.Text.Json;

namespace Orchestrator.Core.Images;

/// <summary>Recognizes the webhook notifications of distribution (also GitLab's registry) and Harbor. Pure.</summary>
public static class RegistryNotification
{
    /// <summary>Whether no event gives a tag a new image, as with pulls and layer uploads. False if unknown.</summary>
    public static bool ChangesNoTag(ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty)
            return false;
        try
        {
            using var json = JsonDocument.Parse(body);
            return Member(json.RootElement, "events") is { ValueKind: JsonValueKind.Array } events
                ? events.EnumerateArray().All(IsOtherDistributionEvent)
                : IsOtherHarborEvent(json.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private static bool IsOtherDistributionEvent(JsonElement item) => Text(item, "action") switch
    {
        "pull" or "mount" or "delete" => true,
        "push" => Text(Member(item, "target"), "url").Split('/') is [.., "blobs", _],
        _ => false,
    };

    /// <summary>Harbor sends its own format or CloudEvents.</summary>
    private static bool IsOtherHarborEvent(JsonElement root)
    {
        var type = Text(root, "type");
        var isHarbor = type.StartsWith("harbor.", StringComparison.Ordinal)
            || (type.Length > 0 && Member(root, "event_data").ValueKind == JsonValueKind.Object);
        return isHarbor && !type.Contains("push", StringComparison.OrdinalIgnoreCase)
            && !type.Contains("replication", StringComparison.OrdinalIgnoreCase);
    }

    private static JsonElement Member(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    private static string Text(JsonElement parent, string name) =>
        Member(parent, name) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";
}
