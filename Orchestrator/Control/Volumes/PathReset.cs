using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Decides <c>volume reset</c> for a bind-mounted host path and all paths below it. A pin (in a placement record) keeps
/// a service on the path's node, like a required node affinity. Pure: returns the changed records, one per service.
/// </summary>
/// <param name="state">the view of the namespace</param>
/// <param name="path">normalized</param>
public sealed class PathReset(StateSnapshot state, string ns, string path, DateTimeOffset now)
{
    /// <summary>Also pins services that mount the path and have no pin yet.</summary>
    public List<PlacementRecord> PinTo(Node node)
    {
        var all = NewPins(node).UnionBy(HostPathPins.RecordsIn(state, ns), record => record.Key).ToList();
        var matching = Matching(all);
        // If the pins differ, the path holds different data on each node, so only pins to unavailable nodes are moved.
        var isOnSeveralNodes = matching.DistinctBy(record => record.Pin!.NodeId).Count() > 1;
        if (isOnSeveralNodes && matching.Exists(IsLost))
            matching = matching.FindAll(IsLost);
        var records = HostPathPins.WithRecordsSharingData(matching, all); // sharers of writable paths move together
        foreach (var service in records.Select(record => state.ServiceNamed(record.DisplayName)).OfType<Service>())
            RequireStopped(service, node);
        return records.ConvertAll(record => record with { Pin = record.Pin!.ConfirmedOn(node) });

        bool IsLost(PlacementRecord record) => VolumeFailover.IsLost(state.Node(record.Pin!.NodeId));
    }

    /// <summary>The next deployment pins the path again.</summary>
    public List<PlacementRecord> Unpin()
    {
        var records = Matching(HostPathPins.RecordsIn(state, ns));
        if (records.Find(record => state.ServiceNamed(record.DisplayName) is not null) is { } inUse)
            throw StorageException.InUse(
                $"path {path} belongs to service {inUse.DisplayName}: choose its new node with --node");
        return records.ConvertAll(record =>
        {
            var kept = record.Pin!.Paths.RemoveAll(item => MountSources.Overlap(item.Source, path));
            return record with { Nodes = [], Pin = kept.IsEmpty ? null : record.Pin with { Paths = kept } };
        });
    }

    private List<PlacementRecord> Matching(IEnumerable<PlacementRecord> records)
    {
        var matching = records.Where(record => record.Pin!.Overlaps(path)).ToList();
        return matching.Count > 0
            ? matching
            : throw StorageException.Missing($"path {path} is not bound to a node: give the source of a bind mount");
    }

    private IEnumerable<PlacementRecord> NewPins(Node node) =>
        from service in state.Services.Values
        where HostPathPins.Of(state, service.Spec) is null
        let servicePaths = new ServicePaths(
            service.Spec, HostPathPins.HostPathsOf(service.Spec).Where(item => MountSources.Overlap(item.Source, path)))
        where servicePaths is { Paths.IsEmpty: false, AllowsFailover: false, NeedsSeveralNodes: false }
        select PlacementRecords.RowOf(state, service.Spec, now) with
        {
            Pin = new HostPathPin { NodeId = node.Id, Paths = servicePaths.Paths },
        };

    /// <summary>Data that a task writes after the user has copied the path would be lost.</summary>
    private void RequireStopped(Service service, Node target)
    {
        foreach (var task in state.TasksOf(service.Id).Values)
            if (task.Status.State.HoldsResources() && task.NodeId is { } id && id != target.Id
                && state.Node(id) is { IsDown: false } node)
                throw StorageException.InUse(
                    $"task {state.NameOf(task)} still runs on node {node.Description.Hostname}. Stop it before you "
                    + $"copy its data: drain the node, or run swarmnet service scale {service.Spec.Name}=0"
                    + Namespaces.Flag(ns));
    }
}
