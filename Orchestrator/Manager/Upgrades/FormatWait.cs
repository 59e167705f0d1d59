using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Names the managers that keep the cluster below a log format, and the way forward. Pure.</summary>
internal static class FormatWait
{
    /// <returns>null if the cluster has the format, or the leader is about to raise it</returns>
    public static string? Describe(GroupStatus group, StateSnapshot state, int format)
    {
        if (state.Format >= format)
            return null;
        var older = group.Members.Where(member => member.Format > 0 && member.Format < format).ToList();
        if (older.Count > 0)
            return $"upgrade the managers first: {NamesOf(older, state)} {(older.Count == 1 ? "runs" : "run")} an "
                + "older version of swarmnet";
        var unknown = group.Members.Where(member => member.Format == 0 || !member.IsReachable).ToList();
        var removal = MigrationBarrier.IsOpen(state)
            ? "demote it"
            : "stop all managers but one, and run swarmnet init --force-new-cluster there";
        return unknown.Count == 0
            ? null
            : $"the state is migrated once all managers are upgraded, but {NamesOf(unknown, state)} cannot be reached: "
                + $"start each manager with this version. If one is lost for good, {removal}";
    }

    /// <summary><c>manager host2 (node ID)</c></summary>
    private static string NamesOf(List<GroupMember> members, StateSnapshot state) =>
        (members.Count == 1 ? "manager " : "managers ")
        + string.Join(", ", members.Select(member => NameOf(member.Node, state)).Order(StringComparer.Ordinal));

    private static string NameOf(NodeId id, StateSnapshot state) =>
        state.Node(id)?.Description.Hostname is { Length: > 0 } host ? $"{host} (node {id})" : $"node {id}";
}
