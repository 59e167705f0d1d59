using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Rejects changes that need a later log format than the enabled <see cref="StateSnapshot.Format"/>.</summary>
internal static class ClusterFormat
{
    /// <param name="feature">the feature's name in the plural, such as <c>networks</c></param>
    /// <exception cref="ApiException">the format is not enabled yet; names the blocking managers</exception>
    public static void Require(
        ManagerContext manager, int format, string feature, string code = ErrorCodes.UpgradeRequired)
    {
        var state = manager.Store.Current;
        if (state.Format < format)
            throw ApiException.Unavailable(
                $"{feature} are not available yet: {DescribeBlockers(manager.Group.Status, format, state)}", code);
    }

    /// <exception cref="ApiException">an older manager does not know the kind of a changed object</exception>
    public static void RequireKinds(ManagerContext manager, ReadOnlySpan<Change> changes)
    {
        foreach (var change in changes)
        {
            var kind = StoredKinds.Of(change.Table);
            if (kind.Format > manager.Store.Current.Format)
                Require(manager, kind.Format, $"{kind.Name}s");
        }
    }

    private static string DescribeBlockers(GroupStatus group, int format, StateSnapshot state)
    {
        var older = group.Members.Where(member => member.Format > 0 && member.Format < format).ToArray();
        var unknown = group.Members.Where(member => member.Format == 0).ToArray();
        return (older, unknown) switch
        {
            ([_], _) => $"{Names(older, state)} runs an older version of swarmnet; upgrade it to enable the feature "
                + "automatically",
            ([_, ..], _) => $"{Names(older, state)} run an older version of swarmnet; upgrade them to enable the "
                + "feature automatically",
            (_, [_, ..]) => $"{Names(unknown, state)} cannot be reached, and may run an older version of swarmnet; "
                + "bring each unreachable manager back with this version, or demote it, to enable the feature "
                + "automatically",
            _ => "all managers support the feature and are enabling it; try again in a moment",
        };
    }

    /// <summary><c>manager host2 (node ID)</c></summary>
    private static string Names(GroupMember[] members, StateSnapshot state) =>
        (members.Length == 1 ? "manager " : "managers ")
        + string.Join(", ", members.Select(member => Name(member.Node, state)).Order(StringComparer.Ordinal));

    private static string Name(NodeId id, StateSnapshot state) =>
        state.Node(id)?.Description.Hostname is { Length: > 0 } host ? $"{host} (node {id})" : $"node {id}";
}
