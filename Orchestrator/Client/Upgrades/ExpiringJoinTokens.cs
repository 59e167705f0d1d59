using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Client.Upgrades;

/// <summary>A manager of the previous release refuses a join token that expires. Any manager may be the leader when a
/// host joins, and nobody watches an unattended join, so such a token is not printed yet.</summary>
internal static class ExpiringJoinTokens
{
    /// <exception cref="CliException">a manager must be upgraded first</exception>
    public static async Task RequireSupportAsync(ApiClient api, CancellationToken ct)
    {
        var nodes = await OptionalCall.TryAsync(() => api.ListNodesAsync(null, ct), e => e.Status == 403) ?? [];
        var older = nodes.Where(node => node.Spec.Role == "manager"
            && UpgradeGate.IsOlder(MachineCommands.Label(node, LabelNames.Version) ?? "")).ToList();
        if (older.Count > 0)
            throw UpgradeErrors.Refusal(
                $"managers of {UpgradeGate.PreviousRelease} do not accept join tokens that expire",
                $"on {string.Join(", ", older.Select(NameSearch.NameOf))}",
                "Upgrade the managers first: swarmnet machine upgrade");
    }
}
