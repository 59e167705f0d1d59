using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions;

/// <summary>Finds the nodes whose agents must be sent an update over their session after a change. Pure.</summary>
internal static class AffectedNodes
{
    /// <param name="onNewTask">called with the node of each new task that is not a replacement, so that the caller can
    /// rate-limit these updates; such a task does not add its node to the result</param>
    /// <returns>null if every node is affected</returns>
    public static IReadOnlySet<NodeId>? Of(StateSnapshot before, StateChange change, Action<NodeId>? onNewTask = null)
    {
        // In a higher format version, the stored nodes may have more fields.
        if (change.Keys is not { } keys || before.Format != change.Snapshot.Format)
            return null;
        var nodes = new HashSet<NodeId>();
        foreach (var key in keys)
        {
            switch (key.Table)
            {
                case Table.AccessSettings when ApiEndpointChanged(before.Access, change.Snapshot.Access):
                    return null;
                case Table.Clusters or Table.Plugins:
                    return null;
                case Table.Nodes when ManagerAddress(before, key) != ManagerAddress(change.Snapshot, key):
                    return null;
                // The heartbeat period grows with the number of nodes.
                case Table.Nodes when before.HeartbeatTimeouts.Heartbeat != change.Snapshot.HeartbeatTimeouts.Heartbeat:
                    return null;
                case Table.Nodes:
                    nodes.Add(new NodeId(key.Key));
                    break;
                case Table.Volumes when (change.Snapshot.Volumes.GetValueOrDefault(key.Key)
                    ?? before.Volumes.GetValueOrDefault(key.Key)) is { } volume:
                    nodes.Add(volume.NodeId);
                    break;
                case Table.Services when PortDetectionChanged(before, change.Snapshot, new ServiceId(key.Key)):
                    nodes.UnionWith(
                        change.Snapshot.TasksOf(new(key.Key)).Values.Select(task => task.NodeId).OfType<NodeId>());
                    break;
                case Table.Tasks when NodeToNotify(before, change.Snapshot, key.Key, out var isNew) is { } node:
                    if (isNew && onNewTask is not null)
                        onNewTask(node);
                    else
                        nodes.Add(node);
                    break;
            }
        }
        return nodes;
    }

    /// <summary>If so, tasks with a service account need new files. The CA also covers the token signing key.</summary>
    private static bool ApiEndpointChanged(AccessSettings? before, AccessSettings? after) =>
        before is not null && after is not null
        && (before.CaCertificate != after.CaCertificate || !before.Addresses.SequenceEqual(after.Addresses));

    /// <summary>Whether the settings for detecting the port that a task listens on have changed.</summary>
    private static bool PortDetectionChanged(StateSnapshot before, StateSnapshot after, ServiceId id) =>
        before.Service(id) is { } old && after.Service(id) is { } now
        && (DetectionDiffers(old, now, old.TemplateRevision) || DetectionDiffers(old, now, now.TemplateRevision));

    private static bool DetectionDiffers(Service old, Service now, ulong revision) =>
        TargetPorts.DetectionOf(old, revision) != TargetPorts.DetectionOf(now, revision)
        || PortWatch.MinReadyRevisionOf(old, revision) != PortWatch.MinReadyRevisionOf(now, revision);

    private static string ManagerAddress(StateSnapshot state, ChangedKey key) =>
        state.Node(new NodeId(key.Key))?.ManagerAddress ?? "";

    // An agent's own status report needs no update. A desired state never moves backward, so no change is missed even
    // if the snapshots are several transactions apart.
    private static NodeId? NodeToNotify(StateSnapshot before, StateSnapshot after, string id, out bool isNew)
    {
        var (old, now) = (before.Task(new TaskId(id)), after.Task(new TaskId(id)));
        isNew = old?.NodeId is null && now is { Restart: null, Desired: <= TaskState.Complete };
        var unchanged = old is not null && now is not null
            && old.Desired == now.Desired && old.Suspension == now.Suspension && old.StartsAfter == now.StartsAfter
            && AssignmentDiff.IsAssigned(old) == AssignmentDiff.IsAssigned(now);
        return unchanged ? null : (now ?? old)?.NodeId;
    }
}
