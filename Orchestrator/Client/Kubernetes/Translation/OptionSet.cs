using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The service options of a workload or container. An invalid value is reported at its source.</summary>
internal sealed class OptionSet
{
    public SortedDictionary<string, string> Labels { get; } = new(StringComparer.Ordinal);

    public static string Seconds(long seconds) => $"{seconds}s";

    public static string JsonArray(IEnumerable<string> items) => $"[{string.Join(',', items.Select(JsonString))}]";

    public static string JsonString(string text)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            json.WriteStringValue(text);
        return Encoding.UTF8.GetString(bytes.ToArray());
    }

    /// <param name="value">null sets nothing</param>
    public void Set(ServiceOption option, string? value, Field source) => Set(option.Label, value, source);

    /// <inheritdoc cref="Set(ServiceOption, string?, Field)"/>
    public void Set(string label, string? value, Field source)
    {
        if (value is null)
            return;
        if (ServiceOptions.Find(label) is { } option && option.Label == label && option.Validate(value) is { } error)
            source.Error(error);
        Labels[label] = value;
    }

    public void SetFlag(ServiceOption option, Field source) => Set(option, source.IsTrue ? "true" : null, source);

    public void SetSeconds(ServiceOption option, Field source) =>
        Set(option, source.Number is { } seconds ? Seconds(seconds) : null, source);
}
