namespace Orchestrator.Control.Volumes;

/// <summary>Keeps tasks with volumes from starting after the cluster state was restored from a backup. The state may
/// then lack a node's copy of a volume. Writing to an older or empty copy would make the data diverge, so tasks wait
/// until every node has reported its volumes or is removed. Pure; one instance for each decision.</summary>
public sealed class PendingReports(StateSnapshot state, DateTimeOffset now)
{
    /// <summary>The nodes that tasks wait for, down nodes last. Omits hosts that reported under a new ID.</summary>
    public Node[] UnreportedNodes => field ??=
    [
        .. state.Nodes.Values.Where(node => LacksReport(node) && !ReportedHosts.Contains(node.Description.Hostname))
            .OrderBy(node => node.IsDown).ThenByDescending(node => node.Meta.Version),
    ];

    private HashSet<string> ReportedHosts => field ??=
    [
        .. state.Nodes.Values.Where(node => node.IsReady && !LacksReport(node))
            .Select(node => node.Description.Hostname),
    ];

    /// <summary>The names of the volumes that a node has reported, but that are not in the cluster state yet.</summary>
    private HashSet<string> UnrecordedVolumes => field ??=
    [
        .. state.Nodes.Values.Where(VolumeRecovery.AppliesTo)
            .SelectMany(node => new VolumeRecovery(state.AllNamespaces, node, now).Decide())
            .Select(change => change.Value).OfType<Volume>().Select(copy => copy.Name),
    ];

    public static bool IsReportPending(Node? node) => node is { IsDown: false } && LacksReport(node);

    /// <summary>The node's volume list is still the one from the backup.</summary>
    public static bool LacksReport(Node node) => node.Description.Volumes is { IsFromBackup: true };

    public static string WaitMessage(Node node) =>
        $"node {node.Description.Hostname} has not reported its volumes since the cluster was restored: try again";

    public static Node MarkUnreported(Node node) => node with
    {
        Description = node.Description with
        {
            Volumes = (node.Description.Volumes ?? new()) with { IsFromBackup = true },
        },
    };

    /// <summary>Marks all restored volumes as existing on their nodes. They may have changed since the backup, so their
    /// records must be kept, and nodes must verify them before mounting them.</summary>
    public static IEnumerable<Change> AssumeCreated(StateSnapshot state) => state.Volumes.Values
        .Where(copy => copy is { IsActive: true, IsCreated: false })
        .Select(copy => Change.Update(copy with { IsCreated = true }));

    /// <param name="failsOver">the task may start without the data of a node that is down</param>
    /// <returns>null if the volume's active copy is known to be the newest, or its first copy may be created</returns>
    public string? ReasonToWait(string name, bool failsOver)
    {
        var copies = state.CopiesOf(name).ToList();
        var hasActiveCopy = copies.Exists(copy => copy.IsActive);
        if (hasActiveCopy && !copies.Exists(MayBeOutdated))
            return null;
        if (Array.Find(UnreportedNodes, unreported => !MayIgnore(unreported, copies, failsOver)) is { } node)
        {
            var host = node.Description.Hostname;
            var noun = hasActiveCopy ? "a newer copy of volume" : "volume";
            var reason = $"{noun} {EngineNames.DisplayName(name)} may be on node {host}, which has not connected "
                + "since the cluster was restored";
            return node.IsDown
                ? $"{reason}: bring the node back; or, if it is lost, run swarmnet node rm {host}"
                : reason;
        }
        return UnrecordedVolumes.Contains(name)
            ? $"a copy of volume {EngineNames.DisplayName(name)} is being added"
            : null;
    }

    /// <summary>Whether a node that is up may still add a copy of the volume.</summary>
    public bool MayAddCopyOf(string name) => Array.Exists(UnreportedNodes, node => !node.IsDown)
        || UnrecordedVolumes.Contains(name);

    /// <summary>Whether the user has accepted losing a down node's data, by enabling failover or by a reset.</summary>
    private static bool MayIgnore(Node node, List<Volume> copies, bool failsOver) =>
        node.IsDown && (failsOver || copies.Exists(copy => WasResetWhileDown(node, copy)));

    /// <summary>Whether an unreported node may have a newer copy. A copy that became active before the last restore may
    /// have been replaced after the backup was taken, and its own node may not know that.</summary>
    private bool MayBeOutdated(Volume copy)
    {
        var isMountable = copy.IsActive && state.Node(copy.NodeId) is { IsDown: false }; // else no task writes to it
        return isMountable && state.Cluster?.Restores is [.., var lastRestore]
            && copy.Generation < lastRestore.At.ToUnixTimeMilliseconds() && UnreportedNodes.Length > 0;
    }

    /// <summary>Whether a user ran <c>volume reset</c> when the node was already down. A reset is not stored as such.
    /// It shows as a complete copy that became stale in its last write, which came after the node's.</summary>
    private static bool WasResetWhileDown(Node down, Volume copy)
    {
        var becameStaleInLastWrite = copy.IsStale && copy.Generation >= copy.Meta.UpdatedAt.ToUnixTimeMilliseconds();
        var wasWrittenAfterNode = copy.Meta.Version > down.Meta.Version; // versions order the writes of all records
        return becameStaleInLastWrite && wasWrittenAfterNode && !copy.IsIncomplete;
    }
}
