using Orchestrator.Core.Upgrades;

namespace Orchestrator.Control.Upgrades;

/// <summary>What the agents of the previous release do not enforce. Pure.</summary>
public static class OlderAgents
{
    /// <summary>An older agent would mount the full socket, and the task would keep it after the upgrade.</summary>
    public static bool HasInspectSockets(this Node node) => !UpgradeGate.IsOlder(node.Description.DaemonVersion);

    public static bool RunsTestServers(this Node node) => !UpgradeGate.IsOlder(node.Description.DaemonVersion);

    /// <summary>The upgrade of a node also closes the metadata service for its running tasks.</summary>
    public static bool FiltersMetadata(this Node node) => !UpgradeGate.IsOlder(node.Description.DaemonVersion);

    /// <summary>An older agent creates any missing backup repository, and cannot add a key to one.</summary>
    public static bool GuardsRepositories(this Node node) => !UpgradeGate.IsOlder(node.Description.DaemonVersion);
}
