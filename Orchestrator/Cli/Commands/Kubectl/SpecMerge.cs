using System.Text.Json.Nodes;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Services;

namespace Orchestrator.Cli.Commands.Kubectl;

/// <summary>A three-way merge of service specs, field by field. A list counts as one field. Pure.</summary>
internal static class SpecMerge
{
    public static bool AreSame(ServiceSpecDto first, ServiceSpecDto second) =>
        JsonNode.DeepEquals(ServiceClient.ToJson(first), ServiceClient.ToJson(second));

    /// <summary>The live spec, with the fields that differ between <paramref name="before"/> and
    /// <paramref name="after"/>.</summary>
    public static ServiceSpecDto Onto(ServiceSpecDto live, ServiceSpecDto before, ServiceSpecDto after) =>
        ServiceClient.SpecFrom(
            Merge(ServiceClient.ToJson(live), ServiceClient.ToJson(before), ServiceClient.ToJson(after))!);

    private static JsonNode? Merge(JsonNode? live, JsonNode? before, JsonNode? after)
    {
        if (JsonNode.DeepEquals(before, after))
            return live?.DeepClone();
        if ((live, before ?? new JsonObject(), after ?? new JsonObject())
            is not (JsonObject own, JsonObject old, JsonObject wanted))
            return after?.DeepClone();
        var merged = new JsonObject();
        foreach (var key in own.Concat(wanted).Select(field => field.Key).Distinct())
            if (Merge(own[key], old[key], wanted[key]) is { } value)
                merged[key] = value;
        return merged;
    }
}
