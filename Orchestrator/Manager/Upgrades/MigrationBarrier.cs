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

    /// <summary>Names the managers that hold the migration back, and the way forward.</summary>
    /// <returns>null if the barrier is open, or the leader is about to migrate</returns>
    public static string? DescribeWait(GroupStatus group, StateSnapshot state)
    {
        if (IsOpen(state))
            return null;
        var older = group.Members.Where(member => member.Format is > 0 and < UpgradeGate.OldestWritableFormat).ToList();
        var unknown = group.Members.Where(member => member.Format == 0 || !member.IsReachable).Except(older).ToList();
        if (older.Count > 0)
            return $"upgrade the managers first: {NamesOf(older, state)} {(older.Count == 1 ? "runs" : "run")} a "
                + $"version of swarmnet before {UpgradeGate.PreviousRelease}";
        return unknown.Count == 0
            ? null
            : $"the state is migrated once all managers are upgraded, but {NamesOf(unknown, state)} cannot be reached: "
                + "start each manager with this version. If one is lost for good, stop all managers but one, and run "
                + "swarmnet init --force-new-cluster there";
    }

    /// <summary><c>manager host2 (node ID)</c></summary>
    private static string NamesOf(List<GroupMember> members, StateSnapshot state) =>
        (members.Count == 1 ? "manager " : "managers ")
        + string.Join(", ", members.Select(member => NameOf(member.Node, state)).Order(StringComparer.Ordinal));

    private static string NameOf(NodeId id, StateSnapshot state) =>
        state.Node(id)?.Description.Hostname is { Length: > 0 } host ? $"{host} (node {id})" : $"node {id}";
}
