using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Upgrades;

namespace Orchestrator.Manager.Sessions;

/// <summary>Finds the nodes whose agents must be sent an update over their session after a change. Pure.</summary>
internal static class AffectedNodes
{
    /// <param name="onNewTask">receives the node of each new task that is not a replacement, so that the caller can
    /// rate-limit these updates; such a task does not add its node to the result</param>
    /// <returns>null if every node is affected</returns>
    public static IReadOnlySet<NodeId>? Of(StateSnapshot before, StateChange change, Action<NodeId>? onNewTask = null)
    {
        if (change.Keys is not { } keys || before.AllowsNewFields() != change.Snapshot.AllowsNewFields())
            return null;
        var nodes = new HashSet<NodeId>();
        foreach (var key in keys)
        {
            switch (key.Table)
            {
                case Table.AccessSettings when ApiEndpointChanged(before.Access, change.Snapshot.Access):
                case Table.Clusters or Table.Plugins:
                case Table.Nodes when ManagerAddress(before, key) != ManagerAddress(change.Snapshot, key):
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

    /// <summary>Whether the API's CA or addresses have changed, so that tasks with a service account need new files. A
    /// new token signing key always comes with a new CA.</summary>
    private static bool ApiEndpointChanged(AccessSettings? before, AccessSettings? after) =>
        before is not null && after is not null
        && (before.CaCertificate != after.CaCertificate || before.TlsPort != after.TlsPort
            || !before.Addresses.SequenceEqual(after.Addresses));

    private static bool PortDetectionChanged(StateSnapshot before, StateSnapshot after, ServiceId id) =>
        before.Service(id) is { } old && after.Service(id) is { } next
        && (DetectionDiffers(old, next, old.TemplateRevision) || DetectionDiffers(old, next, next.TemplateRevision)
            || !TargetPorts.DeclaredForRoutes(old.Spec).SequenceEqual(TargetPorts.DeclaredForRoutes(next.Spec))
            || (old.Revision != next.Revision && after.TasksOf(id).Values.Any(AwaitsPort)));

    private static bool AwaitsPort(ServiceTask task) => !PredecessorPorts.AwaitedBy(task).IsEmpty;

    /// <summary>Agents detect a task's listening port if a domain does not specify it. The second comparison holds for
    /// every new revision of the service during a task's minReadySeconds, because it may correct the port.</summary>
    private static bool DetectionDiffers(Service old, Service next, ulong revision) =>
        TargetPorts.DetectionOf(old, revision) != TargetPorts.DetectionOf(next, revision)
        || PortDetectionInputs.MinReadyRevisionOf(old, revision)
            != PortDetectionInputs.MinReadyRevisionOf(next, revision);

    private static string ManagerAddress(StateSnapshot state, ChangedKey key) =>
        state.Node(new NodeId(key.Key))?.ManagerAddress ?? "";

    /// <summary>The task's node, if its assignment has changed; the agent's own status reports need no update. A
    /// desired state only advances, so no change is missed between snapshots several transactions apart.</summary>
    private static NodeId? NodeToNotify(StateSnapshot before, StateSnapshot after, string id, out bool isNew)
    {
        var (old, next) = (before.Task(new TaskId(id)), after.Task(new TaskId(id)));
        // Only a replacement has a restart record. A desired state above Complete means that the task must stop.
        isNew = old?.NodeId is null && next is { Restart: null, Desired: <= TaskState.Complete };
        var unchanged = old is not null && next is not null
            && old.Desired == next.Desired && old.Suspension == next.Suspension && old.StartsAfter == next.StartsAfter
            && AssignmentDiff.IsAssigned(old) == AssignmentDiff.IsAssigned(next);
        return unchanged ? null : (next ?? old)?.NodeId;
    }
}
