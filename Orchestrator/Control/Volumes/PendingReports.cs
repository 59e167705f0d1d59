using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// After a cluster restore, a node may have a volume that the state lacks. A new, empty copy would outrank it, so
/// none is created until every node has reported or is down. Pure; one instance for each decision.
/// </summary>
internal sealed class PendingReports(StateSnapshot state, DateTimeOffset now)
{
    /// <summary>Without the former node ids of hosts that have reported under a new one.</summary>
    private string[] Hosts => field ??=
    [
        .. state.Nodes.Values.Where(IsAwaited).Select(node => node.Description.Hostname).Where(host =>
            !state.Nodes.Values.Any(other => other.IsReady && !IsAwaited(other) && other.Description.Hostname == host))
            .Take(1),
    ];

    /// <summary>Names with a reported copy that <see cref="VolumeRecovery"/> is about to record.</summary>
    private HashSet<string> Unrecorded => field ??=
    [
        .. state.Nodes.Values.Where(VolumeRecovery.AppliesTo)
            .SelectMany(node => new VolumeRecovery(state.Unscoped, node, now).Decide())
            .Select(change => change.Value).OfType<Volume>().Select(copy => copy.Name),
    ];

    public static bool IsAwaited(Node? node) => node is { IsDown: false, Description.Volumes.IsFromBackup: true };

    public static string TextOf(Node node) =>
        $"node {node.Description.Hostname} has not reported its volumes since the cluster was restored: try again";

    /// <summary>The node as a cluster restore stores it.</summary>
    public static Node Awaited(Node node) => node with
    {
        Description = node.Description with
        {
            Volumes = (node.Description.Volumes ?? new()) with { IsFromBackup = true },
        },
    };

    /// <returns>null if the name has a current copy, or may get its first one</returns>
    public string? ReasonToWait(string name)
    {
        if (state.Volumes.StartingWith($"{name}/").Any(row => row.Value.IsActive))
            return null;
        if (Hosts is [var host])
            return $"volume {EngineNames.Plain(name)} may be on node {host}, so that node must connect to the "
                + "restored cluster or be marked down";
        return Unrecorded.Contains(name) ? $"a copy of volume {EngineNames.Plain(name)} is being added" : null;
    }
}
