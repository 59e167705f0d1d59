using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Reads a manager's view of its Raft group.</summary>
internal static class GroupReadings
{
    /// <summary>Waits until all members are reachable voters and there is a leader.</summary>
    public static Task<JsonNode> WaitReachableAsync(this DaemonProcess manager, int count) => Eventually.Get(
        $"{count} managers with a vote", () => manager.Api.ReadAsync("/info"),
        info => (int?)info["Swarm"]!["Quorum"]?["Voters"] == count && (int?)info["Swarm"]!["Quorum"]!["Reachable"] == count
            && (int?)info["Swarm"]!["Managers"] == count && ((string?)info["Swarm"]!["Error"] ?? "").Length == 0);

    /// <summary>The leader's hostname; null if no leader is known.</summary>
    /// <param name="nodes">the response of <c>/nodes</c></param>
    public static string? Leader(JsonNode nodes) => (string?)nodes.AsArray()
        .SingleOrDefault(node => (bool?)node!["ManagerStatus"]?["Leader"] == true)?["Description"]!["Hostname"];
}
