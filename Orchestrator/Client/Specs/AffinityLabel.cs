using System.Text.Json;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>Affinities of a service: Docker's specification has no field for them, they travel as a label.</summary>
internal static class AffinityLabel
{
    /// <exception cref="CliException">the label is no list: somebody wrote it by hand</exception>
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
            .ToDictionary(label => label.Key, label => label.Value, StringComparer.Ordinal);
        if (affinities is { Count: > 0 })
            labels[ServiceOptions.Affinities.Label] =
                JsonSerializer.Serialize([.. affinities], TextListJson.Default.StringArray);
        spec.Labels = labels;
    }
}
