using System.Text.Json;

namespace Orchestrator.Api.Reviews;

/// <summary>An admission plugin's response. Its texts are safe to print. Pure.</summary>
internal sealed record PluginVerdict(bool IsAllowed, string Reason, ImmutableArray<string> Warnings)
{
    public const int MaxTextLength = 1000;
    public const int MaxWarnings = 10;

    /// <returns>null unless the body is a JSON object with a Boolean <c>allowed</c></returns>
    public static PluginVerdict? Parse(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var document = JsonDocument.Parse(body, new JsonDocumentOptions { AllowDuplicateProperties = false });
            var root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty("allowed", out var allowed)
                || allowed.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
                return null;
            return new PluginVerdict(
                allowed.GetBoolean(),
                root.TryGetProperty("reason", out var reason) ? LineOf(reason) : "",
                root.TryGetProperty("warnings", out var list) && list.ValueKind == JsonValueKind.Array
                    ? [.. list.EnumerateArray().Select(LineOf).Where(line => line.Length > 0).Take(MaxWarnings)]
                    : []);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>A text that is not valid Unicode is dropped: it must not turn a refusal into a failure.</summary>
    private static string LineOf(JsonElement value)
    {
        try
        {
            var text = value.ValueKind == JsonValueKind.String ? value.GetString()! : "";
            return string.Concat(text.EnumerateRunes().Take(MaxTextLength)
                .Select(rune => System.Text.Rune.IsControl(rune) ? " " : rune.ToString())).Trim();
        }
        catch (InvalidOperationException)
        {
            return "";
        }
    }
}
