using Orchestrator.Core.Upgrades;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Holds back controllers, assignments and writes until the state of an older release has been migrated.
/// Any earlier write would raise the format, and the migration would be skipped.</summary>
internal static class MigrationBarrier
{
    public static bool IsOpen(StateSnapshot state) => state.Format >= UpgradeGate.OldestWritableFormat;

    public static async Task WaitAsync(StateStore store, CancellationToken ct)
    {
        if (IsOpen(store.Current))
            return;
        await foreach (var change in store.WatchAsync(after: 0, ct))
            if (IsOpen(change.Snapshot))
                return;
    }

    /// <inheritdoc cref="FormatWait.Describe"/>
    public static string? DescribeWait(GroupStatus group, StateSnapshot state) =>
        FormatWait.Describe(group, state, UpgradeGate.OldestWritableFormat);
}
