using System.Text.Json;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>An admission plugin's response. Its texts are safe to print. Pure.</summary>
internal sealed record PluginVerdict(bool IsAllowed, string Reason, ImmutableArray<string> Warnings)
{
    private const int MaxTextLength = 1000;
    private const int MaxWarnings = 10;

    /// <returns>null unless the body is a JSON object with a Boolean <c>allowed</c></returns>
    public static PluginVerdict? Parse(ReadOnlyMemory<byte> body, PluginRedaction redaction)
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
                root.TryGetProperty("reason", out var reason) ? LineOf(reason, redaction) : "",
                root.TryGetProperty("warnings", out var list) && list.ValueKind == JsonValueKind.Array
                    ? [.. list.EnumerateArray().Take(MaxWarnings).Select(item => LineOf(item, redaction))
                        .Where(line => line.Length > 0)]
                    : []);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>A text that is not valid Unicode is dropped: it must not turn a rejection into a failure.</summary>
    private static string LineOf(JsonElement value, PluginRedaction redaction)
    {
        try
        {
            return value.ValueKind == JsonValueKind.String ? redaction.Redact(value.GetString()!, MaxTextLength) : "";
        }
        catch (InvalidOperationException)
        {
            return "";
        }
    }
}
