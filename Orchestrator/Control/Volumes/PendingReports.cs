using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// After a cluster restore, a node may have a copy of a volume that the state lacks. Writes to an older or a new, empty
/// copy would diverge from it, so tasks with volumes wait until every node has reported its volumes or is removed.
/// A copy's generation is the time when it last became current or stale. Pure; one instance for each decision.
/// </summary>
public sealed class PendingReports(StateSnapshot state, DateTimeOffset now)
{
    /// <summary>Omits the old node IDs of hosts that have reported under a new one.</summary>
    public Node[] Unreported => field ??=
    [
        .. state.Nodes.Values.Where(node => LacksReport(node) && !ReportedHosts.Contains(node.Description.Hostname))
            .OrderBy(node => node.IsDown).ThenByDescending(node => node.Meta.Version),
    ];

    private HashSet<string> ReportedHosts => field ??=
    [
        .. state.Nodes.Values.Where(node => node.IsReady && !LacksReport(node))
            .Select(node => node.Description.Hostname),
    ];

    /// <summary>Names with a reported copy that <see cref="VolumeRecovery"/> is about to record.</summary>
    private HashSet<string> Unrecorded => field ??=
    [
        .. state.Nodes.Values.Where(VolumeRecovery.AppliesTo)
            .SelectMany(node => new VolumeRecovery(state.Unscoped, node, now).Decide())
            .Select(change => change.Value).OfType<Volume>().Select(copy => copy.Name),
    ];

    public static bool IsAwaited(Node? node) => node is { IsDown: false, Description.Volumes.IsFromBackup: true };

    public static bool LacksReport(Node node) => node.Description.Volumes is { IsFromBackup: true };

    public static string TextOf(Node node) =>
        $"node {node.Description.Hostname} has not reported its volumes since the cluster was restored: try again";

    /// <summary>Marks the node as not having reported its volumes since the restore.</summary>
    public static Node MarkUnreported(Node node) => node with
    {
        Description = node.Description with
        {
            Volumes = (node.Description.Volumes ?? new()) with { IsFromBackup = true },
        },
    };

    /// <summary>
    /// Marks all volumes of a restored state as created. Since the backup they may have been written to, moved or
    /// reset, so they must neither be forgotten nor be mounted without a check.
    /// </summary>
    public static IEnumerable<Change> AssumeCreated(StateSnapshot state) => state.Volumes.Values
        .Where(copy => copy is { IsActive: true, IsCreated: false })
        .Select(copy => Change.Update(copy with { IsCreated = true }));

    /// <param name="failsOver">the task may start without the data of a node that is down</param>
    /// <returns>null if the name's copy is known to be current, or it may get its first one</returns>
    public string? ReasonToWait(string name, bool failsOver)
    {
        var copies = state.Volumes.StartingWith($"{name}/").Select(row => row.Value).ToList();
        if (copies.Exists(copy => copy.IsActive) && !copies.Exists(MayBeOutdated))
            return null;
        if (Unreported is [var node, ..])
        {
            var host = node.Description.Hostname;
            var noun = copies.Exists(copy => copy.IsActive) ? "a newer copy of volume" : "volume";
            var reason = $"{noun} {EngineNames.DisplayName(name)} may be on node {host}, which has not connected "
                + "since the cluster was restored";
            if (!node.IsDown)
                return reason;
            if (!failsOver && !copies.Exists(copy => WasResetWithout(node, copy)))
                return $"{reason}: bring the node back; or, if it is lost, run swarmnet node rm {host}";
        }
        return Unrecorded.Contains(name) ? $"a copy of volume {EngineNames.DisplayName(name)} is being added" : null;
    }

    /// <summary>The copy's node may have been down when the copy was replaced, and would not know that.</summary>
    private bool MayBeOutdated(Volume copy) => copy.IsActive && state.Cluster?.Forks is [.., var restore]
        && copy.Generation < restore.At.ToUnixTimeMilliseconds()
        && state.Node(copy.NodeId) is { IsDown: false } && Unreported.Length > 0;

    /// <summary>A user has reset the volume after the restore, when the node was already down.</summary>
    private static bool WasResetWithout(Node down, Volume copy) => copy is { IsStale: true, IsIncomplete: false }
        && copy.Meta.Version > down.Meta.Version && copy.Generation >= copy.Meta.UpdatedAt.ToUnixTimeMilliseconds();
}
