using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Shows a container's node in the fields that classic Swarm used. Pure.</summary>
internal static class ContainerNodes
{
    /// <summary>Lists the unqualified names first, because many clients read only one.</summary>
    public static void AddToListed(JsonNode container, Node node)
    {
        var unqualified = container.Texts("Names");
        var qualified = unqualified.Select(name => $"/{node.Description.Hostname}{name}");
        container["Names"] = unqualified.Concat(qualified).ToJson();
        foreach (var port in container.Field("Ports").Items())
            ReplaceWildcard(port, "IP", node);
    }

    public static void AddToInspected(JsonNode container, Node node)
    {
        container["Node"] = new JsonObject
        {
            ["ID"] = node.Key,
            ["IP"] = node.Status.Address,
            ["Addr"] = node.Status.Address,
            ["Name"] = node.Description.Hostname,
            ["Cpus"] = node.Description.Resources.NanoCpus / 1_000_000_000,
            ["Memory"] = node.Description.Resources.MemoryBytes,
            ["Labels"] = PushedImage.WithoutLabels(node.Description.EngineLabels).SetItems(node.Spec.Labels).ToJson(),
        };
        foreach (var (_, bindings) in container.Field("NetworkSettings").Field("Ports").Members())
            foreach (var binding in bindings.Items())
                ReplaceWildcard(binding, "HostIp", node);
    }

    private static void ReplaceWildcard(JsonNode port, string field, Node node)
    {
        var address = node.Status.Address;
        if (address.Length > 0 && port.Text(field) == (address.Contains(':') ? "::" : "0.0.0.0"))
            port[field] = address;
    }
}
