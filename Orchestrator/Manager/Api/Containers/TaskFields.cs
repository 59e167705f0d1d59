using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Adds the host ports that a node forwards to a task's overlay address, which its engine does not know.
/// Pure.</summary>
internal static class TaskFields
{
    /// <returns>empty unless the container is the main one of a task that may serve</returns>
    public static IReadOnlyList<PortConfig> HostPortsOf(StateSnapshot state, string containerId, JsonNode? labels) =>
        state.Tasks.GetValueOrDefault(labels.Text(LabelNames.TaskId))?.Status is { } status
        && status.Container?.ContainerId == containerId && !status.State.IsTerminal()
            ? [.. status.Ports.Where(port => port is { Mode: PublishMode.Host, Published: > 0 })]
            : [];

    public static void AddPortsToListed(JsonNode container, IReadOnlyList<PortConfig> ports)
    {
        foreach (var port in ports)
        {
            var shown = (container["Ports"] ??= new JsonArray()).AsArray();
            if (shown.Any(item => HasTarget(item, port) && item.Number("PublicPort") == port.Published))
                continue;
            shown.RemoveAll(item => HasTarget(item, port) && item.Number("PublicPort") == 0);
            shown.Add((JsonNode)new JsonObject
            {
                ["IP"] = AddressOf(port), ["PrivatePort"] = (long)port.Target, ["PublicPort"] = (long)port.Published,
                ["Type"] = ProtocolOf(port),
            });
        }
    }

    public static void AddPortsToInspected(JsonNode container, IReadOnlyList<PortConfig> ports)
    {
        foreach (var port in ports)
        {
            var shown = (container["NetworkSettings"] ??= new JsonObject())["Ports"] ??= new JsonObject();
            var bindings = (shown[$"{port.Target}/{ProtocolOf(port)}"] ??= new JsonArray()).AsArray();
            var published = $"{port.Published}";
            if (bindings.All(binding => binding.Text("HostPort") != published))
                bindings.Add((JsonNode)new JsonObject { ["HostIp"] = AddressOf(port), ["HostPort"] = published });
        }
    }

    private static bool HasTarget(JsonNode? listed, PortConfig port) =>
        listed.Number("PrivatePort") == port.Target && listed.Text("Type") == ProtocolOf(port);

    private static string AddressOf(PortConfig port) => port.HostIp.Length > 0 ? port.HostIp : "0.0.0.0";

    private static string ProtocolOf(PortConfig port) => port.Protocol.ToString().ToLowerInvariant();
}
