using System.Text.Json;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>A service's affinities are stored in a label, because Docker's spec has no field for them.</summary>
internal static class AffinityLabel
{
    /// <exception cref="CliException">the label is not a JSON array, as after a manual edit</exception>
    public static IReadOnlyList<string>? Read(ServiceSpecDto spec)
    {
        if (spec.Labels?.GetValueOrDefault(ServiceOptions.Affinities.Label) is not { } text)
            return null;
        try
        {
            return JsonSerializer.Deserialize(text, TextListJson.Default.StringArray);
        }
        catch (JsonException)
        {
            throw CliException.Usage(
                $"the label {ServiceOptions.Affinities.Label} is not a JSON array of strings",
                fix: $"remove it with --label-rm {ServiceOptions.Affinities.Label}");
        }
    }

    public static void Write(ServiceSpecDto spec, IReadOnlyList<string>? affinities)
    {
        var labels = (spec.Labels ?? new Dictionary<string, string>())
            .Where(label => label.Key != ServiceOptions.Affinities.Label)
            .ToDictionary(StringComparer.Ordinal);
        if (affinities is { Count: > 0 })
            labels[ServiceOptions.Affinities.Label] =
                JsonSerializer.Serialize([.. affinities], TextListJson.Default.StringArray);
        spec.Labels = labels;
    }
}
