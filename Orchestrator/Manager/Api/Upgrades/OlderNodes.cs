using Orchestrator.Core.Upgrades;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>The requests that nodes of the previous release do not know. Pure.</summary>
internal static class OlderNodes
{
    /// <summary>Otherwise the node gets every upload, and decides when a task starts.</summary>
    public static bool ChecksUploads(Node node) => !UpgradeGate.IsOlder(node.Description.DaemonVersion);
}
