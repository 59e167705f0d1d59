using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Support.Stacks;

/// <summary>Finds the differences between two Engine API responses that matter to a client.</summary>
internal static class Difference
{
    /// <summary>Fields in which zero differs from unset.</summary>
    private static readonly string[] Pointers =
        ["Init", "Replicas", "MaxConcurrent", "TotalCompletions", "Delay", "MaxAttempts", "Window", "StopGracePeriod"];

    public static IEnumerable<string> Between(JsonNode? wanted, JsonNode? found, string at = "")
    {
        switch (wanted, found)
        {
            case (JsonObject first, JsonObject second):
                return first.Concat(second).Select(pair => pair.Key).Distinct().Order(StringComparer.Ordinal)
                    .Where(key => !IsDefault(key, first[key]) || !IsDefault(key, second[key]))
                    .SelectMany(key => Between(first[key], second[key], at.Length == 0 ? key : $"{at} > {key}"));
            case (JsonArray first, JsonArray second) when first.Count == second.Count:
                var sorted = at.EndsWith("Ports", StringComparison.Ordinal) ? Sorted(second) : [.. second];
                return first.Zip(sorted).SelectMany((pair, index) => Between(pair.First, pair.Second, $"{at}[{index}]"));
            default:
                return JsonNode.DeepEquals(wanted, found) ? []
                    : [$"{at}: should be {wanted?.ToJsonString() ?? "absent"}, is {found?.ToJsonString() ?? "absent"}"];
        }
    }

    /// <summary>Sorts ports as in the recorded responses.</summary>
    private static JsonNode?[] Sorted(JsonArray ports) =>
    [
        .. ports.OrderBy(port => (int)port!["TargetPort"]!).ThenBy(port => (string)port!["Protocol"]!, StringComparer.Ordinal)
            .ThenBy(port => port!["PublishedPort"]?.ToJsonString() ?? "", StringComparer.Ordinal),
    ];

    private static bool IsDefault(string key, JsonNode? value) => value switch
    {
        null => true,
        JsonArray list => list.Count == 0,
        JsonObject map => key is not ("Global" or "GlobalJob" or "Replicated" or "ReplicatedJob")
            && map.All(pair => IsDefault(pair.Key, pair.Value)),
        _ => value.ToJsonString() is "\"\"" or "false"
            || (value.ToJsonString() == "0" && !Pointers.Contains(key))
            || (key, value.ToJsonString()) is ("Isolation", "\"default\"") or ("Runtime", "\"container\""),
    };
}
