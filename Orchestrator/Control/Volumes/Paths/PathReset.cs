using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Volumes.Paths;

/// <summary>Implements <c>volume reset</c> for a host path and all paths around it. Pure; single use.</summary>
/// <param name="state">the view of the namespace</param>
/// <param name="path">normalized</param>
public sealed class PathReset(StateSnapshot state, string ns, string path, DateTimeOffset now)
{
    private readonly PathChangeSet _paths = new(state, now);

    public IEnumerable<Change> Changes => _paths.Changes;

    /// <summary>Binds the services that mount the path to the node, including those that are not bound yet.</summary>
    /// <returns>the node's copies, each with a service that is now bound to it</returns>
    public List<(Volume Copy, string Service)> BindTo(Node node)
    {
        var selected = BindingsOf(PathCopies.Around(state, ns, path).Where(IsIncluded));
        var unbound = Unbound().ToList();
        if (selected.Count == 0 && unbound.Count == 0)
            throw NotBound();
        // Each node has its own data. If some are unavailable, the services of the others keep theirs.
        if (selected.DistinctBy(one => one.Copy.NodeId).Count() > 1 && selected.Exists(one => IsLost(one.Copy)))
            selected = selected.FindAll(one => IsLost(one.Copy));
        // The other paths of the same services move too, and so do the services that share written files with them.
        var all = BindingsOf(PathCopies.All(state).Where(IsIncluded));
        var moving = Graph.Reachable(
            selected,
            one => all.Where(other => other.Copy.NodeId == one.Copy.NodeId
                && (other.Service == one.Service || ShareData(one.Copy.HostPath!, other.Copy.HostPath!))),
            one => (one.Copy.Key, one.Service));
        foreach (var name in moving.Select(one => one.Service).Union(unbound.Select(one => one.Spec.Name)))
            if (state.ServiceNamed(name) is { } service)
                RequireStopped(service, moving.Exists(one => one.Copy.IsManagedPath) ? null : node.Id);
        VolumeErrors.RequireUnlocked(state, moving.Select(one => one.Copy));
        foreach (var (copy, service) in moving.Where(one => one.Copy.IsManagedPath))
            _paths.Unbind(copy, service);
        return
        [
            .. moving.Select(one => (_paths.Rebind(one.Copy, one.Service, node, isUsed: true), one.Service)),
            .. unbound.Select(one => (_paths.Bind(one.Spec, one.Path, node, isUsed: true), one.Spec.Name)),
        ];

        bool IsLost(Volume copy) => VolumeFailover.IsLost(state.Node(copy.NodeId));
    }

    /// <summary>Forgets a path of removed services, and where they ran. A deployment binds it again.</summary>
    public IEnumerable<Change> Unbind()
    {
        var bindings = BindingsOf(PathCopies.Around(state, ns, path).Where(IsIncluded));
        VolumeErrors.RequireUnlocked(state, bindings.Select(one => one.Copy));
        if (bindings.Count == 0)
            throw NotBound();
        foreach (var (copy, service) in bindings)
        {
            if (state.ServiceNamed(service) is not null)
                throw StorageException.InUse(
                    $"path {path} belongs to service {service}: choose its new node with --node");
            _paths.Unbind(copy, service);
        }
        var placements = bindings.Select(one => Namespaces.Qualify(ns, one.Service)).Distinct()
            .Select(key => state.Placements.GetValueOrDefault(key)).OfType<PlacementRecord>();
        return Changes.UnionBy(placements.Select(Change.Delete), change => (change.Table, change.Key));
    }

    /// <summary>Data that no copied project folder has is given up only by its own path: that of a managed copy, and
    /// that of a lost node if a backup can bring it back.</summary>
    private bool IsIncluded(Volume copy) =>
        NestedPaths.HolderOf(state, ns, copy.HostPath!.Source, copy.NodeId) is { } holder
            ? holder.HostPath!.Source == path
            : copy.HostPath.Source == path || state.Node(copy.NodeId) is { IsDown: false }
                || !KeptVolumes.HasOwnPolicy(state, copy.Name);

    private static List<(Volume Copy, string Service)> BindingsOf(IEnumerable<Volume> copies) =>
        [.. copies.Distinct().SelectMany(PathCopies.ServiceNames, (copy, service) => (copy, service))];

    private static bool ShareData(HostPath one, HostPath other) =>
        (one.IsWritable || other.IsWritable) && MountSources.Overlap(one.Source, other.Source);

    private StorageException NotBound() => PathCopies.Around(state, ns, path).FirstOrDefault() is { } other
        ? StorageException.Conflict($"path {other.HostPath!.Source} has data that a folder on another node would lack: "
            + $"move or restore it, or reset {(NestedPaths.HolderOf(state, ns, path, null) ?? other).HostPath!.Source}")
        : StorageException.Missing($"path {path} is not bound to a node: give the source of a bind mount");

    /// <summary>Omits the services that state that each node has the path, and those that need several nodes.</summary>
    private IEnumerable<(ServiceSpec Spec, HostPath Path)> Unbound() =>
        from service in state.Services.Values
        where !ReplicaSharing.NeedsSeveralNodes(service.Spec)
        from mount in HostMount.AllOf(service.Spec)
        where MountSources.Overlap(mount.Source, path) && PathCopies.OwnCopy(state, service.Spec, mount) is null
        let values = EffectiveValues.Of(state, service, mount.Mount)
        where values is not ({ Scope: MountScope.Node, ScopeRow: MountRow.Stated } or { Backing: Backing.Remote })
            && (values.Content != MountContent.System || mount.Source == path)
        select (service.Spec, mount.ToHostPath() with { Source = mount.Source });

    /// <summary>Throws if a task runs on another node, where it could write after the user copied the data.</summary>
    /// <param name="target">null if the tasks get other files on every node</param>
    private void RequireStopped(Service service, NodeId? target)
    {
        foreach (var task in state.TasksOf(service.Id).Values)
            if (task.Status.State.HoldsResources() && task.NodeId != target
                && state.Node(task.NodeId) is { IsDown: false } node)
                throw StorageException.InUse(
                    $"task {state.NameOf(task)} still runs on node {node.Description.Hostname}. Stop it before you "
                    + $"copy its data: drain the node, or run swarmnet service scale {service.Spec.Name}=0"
                    + Namespaces.Flag(ns));
    }
}
