using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>A three-way merge, as in <c>kubectl apply</c>: applies the difference between the old and the new manifest
/// to the live service spec. Values that both manifests share are never copied, because they come from a stored
/// manifest, which a less privileged user may have written. Pure.</summary>
internal static class SpecMerge
{
    public static bool AreSame(ServiceSpecDto first, ServiceSpecDto second) =>
        JsonNode.DeepEquals(ServiceClient.ToJson(first), ServiceClient.ToJson(second));

    public static ServiceSpecDto ApplyChanges(ServiceSpecDto live, ServiceSpecDto before, ServiceSpecDto after) =>
        ServiceClient.SpecFrom(
            Merge("", ServiceClient.ToJson(live), ServiceClient.ToJson(before), ServiceClient.ToJson(after))!);

    public static ServiceSpecDto WithLabelsOf(ServiceSpecDto source, ServiceSpecDto spec, Func<string, bool> isSelected)
    {
        var kept = spec.Labels?.Where(label => !isSelected(label.Key)) ?? [];
        var copied = source.Labels?.Where(label => isSelected(label.Key)) ?? [];
        return spec with { Labels = kept.Concat(copied).ToDictionary() };
    }

    private static JsonNode? Merge(string field, JsonNode? live, JsonNode? before, JsonNode? after)
    {
        if (JsonNode.DeepEquals(before, after))
            return live?.DeepClone();
        return (after ?? before) switch
        {
            JsonObject => MergeFields(live as JsonObject ?? [], before, after as JsonObject),
            JsonArray when KeyOf(field) is { } key => MergeItems(key, live, before, after),
            _ => after?.DeepClone(),
        };
    }

    private static JsonObject? MergeFields(JsonObject live, JsonNode? before, JsonObject? after)
    {
        var merged = new JsonObject();
        foreach (var field in live.Concat(after ?? []).Select(pair => pair.Key).Distinct())
            if (Merge(field, live[field], before?[field], after?[field]) is { } value)
                merged[field] = value;
        return merged.Count == 0 && after is null ? null : merged;
    }

    private static JsonArray? MergeItems(Func<JsonNode, string> key, JsonNode? live, JsonNode? before, JsonNode? after)
    {
        var inLive = Items(live).ToLookup(key);
        var (inOld, inNew) = (Items(before).ToLookup(key), Items(after).ToLookup(key));
        var kept = Items(live).Where(item => !inOld.Contains(key(item)) || inNew.Contains(key(item)))
            .Select(item => Merge("", item, inOld[key(item)].FirstOrDefault(), inNew[key(item)].FirstOrDefault()));
        var added = Items(after).Where(item => !inOld.Contains(key(item)) && !inLive.Contains(key(item)))
            .Select(item => item.DeepClone());
        var merged = new JsonArray([.. kept, .. added]);
        return merged.Count == 0 && after is null ? null : merged;

        static IEnumerable<JsonNode> Items(JsonNode? list) => (list as JsonArray ?? []).OfType<JsonNode>();
    }

    /// <returns>a function that identifies an item of the list; null if the list is replaced as a whole</returns>
    private static Func<JsonNode, string>? KeyOf(string field) => field switch
    {
        nameof(PodDto.Containers) => item => $"{item["Name"]}",
        nameof(ContainerSpecDto.Mounts) => item => $"{item["Target"]}",
        nameof(ContainerSpecDto.Secrets) or nameof(ContainerSpecDto.Configs) =>
            item => $"{item["File"]?["Name"]} {item["SecretName"] ?? item["ConfigName"]}",
        nameof(EndpointSpecDto.Ports) =>
            item => $"{item["PublishedPort"]}:{item["TargetPort"]}/{item["Protocol"]} {item["PublishMode"]} "
                + item["Name"],
        _ => null,
    };
}
