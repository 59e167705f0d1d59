using Orchestrator.Core.Upgrades;

namespace Orchestrator.Manager.Upgrades;

/// <summary>After a migration, the state has the versions that the nodes ran before the upgrade, until they reconnect.
/// Work that fails for good on an outdated node, such as a scheduled backup, must not rely on those.</summary>
internal static class StoredVersions
{
    /// <summary>A new session raises no event.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>Waits until each outdated node has confirmed its version, or is down.</summary>
    /// <param name="connectedVersion">the version in a node's session; null without a session</param>
    public static async Task ConfirmAsync(
        StateStore store, Func<NodeId, string?> connectedVersion, TimeProvider time, CancellationToken ct)
    {
        while (store.Current.Nodes.Values.Any(IsUnconfirmed))
            await Task.Delay(Period, time, ct);

        bool IsUnconfirmed(Node node) =>
            node is { IsOutdated: true, IsDown: false } && !UpgradeGate.IsOutdated(connectedVersion(node.Id) ?? "");
    }
}
