using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Decides <c>volume reset</c> for a host path and all paths below it. Binding a path pins the services that mount it
/// to one node, their home. Pure: each method returns the changed rows, one for each service.
/// </summary>
/// <param name="state">the view of the namespace</param>
/// <param name="path">normalized</param>
public sealed class PathReset(StateSnapshot state, string ns, string path, DateTimeOffset now)
{
    /// <summary>Also binds services that mount the path and have no binding yet.</summary>
    public List<PlacementRecord> BindTo(Node node)
    {
        var all = NewBindings(node).UnionBy(PathHomes.RecordsIn(state, ns), row => row.Key).ToList();
        var matching = Matching(all);
        // Copies on several nodes hold different data, so only the unavailable ones are replaced.
        if (matching.DistinctBy(row => row.Home!.NodeId).Skip(1).Any() && matching.Exists(IsLost))
            matching = matching.FindAll(IsLost);
        var rows = PathHomes.WithSharers(matching, all);
        foreach (var service in rows.Select(row => state.ServiceNamed(row.DisplayName)).OfType<Service>())
            RequireStopped(service, node);
        return rows.ConvertAll(row => row with { Home = row.Home!.ConfirmedOn(node) });

        bool IsLost(PlacementRecord row) => VolumeFailover.IsLost(state.Node(row.Home!.NodeId));
    }

    /// <summary>The next deployment binds the path again.</summary>
    public List<PlacementRecord> Unbind()
    {
        var rows = Matching(PathHomes.RecordsIn(state, ns));
        if (rows.Find(row => state.ServiceNamed(row.DisplayName) is not null) is { } used)
            throw StorageException.InUse(
                $"path {path} belongs to service {used.DisplayName}: choose its new node with --node");
        return rows.ConvertAll(row =>
        {
            var kept = row.Home!.Paths.RemoveAll(item => MountSources.Overlap(item.Source, path));
            return row with { Nodes = [], Home = kept.IsEmpty ? null : row.Home with { Paths = kept } };
        });
    }

    private List<PlacementRecord> Matching(IEnumerable<PlacementRecord> rows)
    {
        var matching = rows.Where(row => row.Home!.Overlaps(path)).ToList();
        return matching.Count > 0
            ? matching
            : throw StorageException.Missing($"path {path} is not bound to a node: give the source of a bind mount");
    }

    private IEnumerable<PlacementRecord> NewBindings(Node node) =>
        from service in state.Services.Values
        where PathHomes.Of(state, service.Spec) is null
        let user = new ServicePaths(
            service.Spec, PathHomes.HostPathsOf(service.Spec).Where(item => MountSources.Overlap(item.Source, path)))
        where user is { Paths.IsEmpty: false, AllowsFailover: false, NeedsSeveralNodes: false }
        select PlacementRecords.RowOf(state, service.Spec, now) with
        {
            Home = new PathHome { NodeId = node.Id, Paths = user.Paths },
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
