using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Volumes;

/// <summary>Implements <c>volume reset</c> for a bind-mounted host path and all paths below it. A service that mounts
/// such a path is pinned to the node that has the files, like a required node affinity. The pin is stored in the
/// <see cref="PlacementRecord"/> that has the service's name. Each method returns the changed records. Pure.</summary>
/// <param name="state">the cluster state, scoped to the namespace</param>
/// <param name="path">a normalized host path</param>
public sealed class PathReset(StateSnapshot state, string ns, string path, DateTimeOffset now)
{
    /// <summary>Pins the services that mount the path to the node, including those that are not pinned yet.</summary>
    public List<PlacementRecord> PinTo(Node node)
    {
        var allPinned = NewPins(node).UnionBy(HostPathPins.RecordsIn(state, ns), record => record.Key).ToList();
        var selected = RecordsWithPath(allPinned);
        // Pins on several nodes mean that each node has its own data. If some of those nodes are unavailable, only
        // their services move, so that the other services keep their data.
        var isOnSeveralNodes = selected.DistinctBy(record => record.Pin!.NodeId).Count() > 1;
        if (isOnSeveralNodes && selected.Exists(IsNodeUnavailable))
            selected = selected.FindAll(IsNodeUnavailable);
        var moving = HostPathPins.WithRecordsSharingData(selected, allPinned); // services that share data move together
        foreach (var service in moving.Select(record => state.ServiceNamed(record.DisplayName)).OfType<Service>())
            RequireStopped(service, node);
        return moving.ConvertAll(record => record with { Pin = record.Pin!.ConfirmedOn(node) }); // as the user's choice

        bool IsNodeUnavailable(PlacementRecord record) => VolumeFailover.IsLost(state.Node(record.Pin!.NodeId));
    }

    /// <summary>Unpins a path of removed services, and forgets where they ran. A deployment pins it again.</summary>
    public List<PlacementRecord> Unpin()
    {
        var records = RecordsWithPath(HostPathPins.RecordsIn(state, ns));
        if (records.Find(record => state.ServiceNamed(record.DisplayName) is not null) is { } inUse)
            throw StorageException.InUse(
                $"path {path} belongs to service {inUse.DisplayName}: choose its new node with --node");
        return records.ConvertAll(record =>
        {
            var kept = record.Pin!.Paths.RemoveAll(item => MountSources.Overlap(item.Source, path));
            return record with { Nodes = [], Pin = kept.IsEmpty ? null : record.Pin with { Paths = kept } };
        });
    }

    private List<PlacementRecord> RecordsWithPath(IEnumerable<PlacementRecord> records)
    {
        var matching = records.Where(record => record.Pin!.Overlaps(path)).ToList();
        return matching.Count > 0
            ? matching
            : throw StorageException.Missing($"path {path} is not bound to a node: give the source of a bind mount");
    }

    /// <summary>Omits services with volume failover, which need no pin, and those that need several nodes.</summary>
    private IEnumerable<PlacementRecord> NewPins(Node node) =>
        from service in state.Services.Values
        where HostPathPins.Of(state, service.Spec) is null
        let servicePaths = new ServicePaths(
            service.Spec, HostPathPins.HostPathsOf(service.Spec).Where(item => MountSources.Overlap(item.Source, path)))
        where servicePaths is { Paths.IsEmpty: false, AllowsFailover: false, NeedsSeveralNodes: false }
        select PlacementRecords.RecordOf(state, service.Spec, now) with
        {
            Pin = new HostPathPin { NodeId = node.Id, Paths = servicePaths.Paths },
        };

    /// <summary>Throws if a task runs on another node, where it could write after the user copied the data.</summary>
    private void RequireStopped(Service service, Node target)
    {
        foreach (var task in state.TasksOf(service.Id).Values)
            if (task.Status.State.HoldsResources() && task.NodeId != target.Id
                && state.Node(task.NodeId) is { IsDown: false } node)
                throw StorageException.InUse(
                    $"task {state.NameOf(task)} still runs on node {node.Description.Hostname}. Stop it before you "
                    + $"copy its data: drain the node, or run swarmnet service scale {service.Spec.Name}=0"
                    + Namespaces.Flag(ns));
    }
}
