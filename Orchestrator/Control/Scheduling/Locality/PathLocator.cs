using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the nodes that have a task's host paths, and records its placement, for one scheduling cycle.
/// </summary>
internal sealed class PathLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly PathChangeSet _paths = new(state, now);
    private readonly Dictionary<ServiceId, bool> _hasRun = [];

    private SourceIndex<PathUse> Uses => field ??= new(
        state.Services.Values.SelectMany(UsesOf).Select(use => (use.Mount.Path, use)));

    /// <returns>for each mount that binds the task: the nodes with its files, or null if any node may get them
    /// </returns>
    public IEnumerable<(VolumeLocation? Location, FailoverPolicy OnLoss)> Locate(ServiceTask task) =>
        BindingMountsOf(task).Select(use => (Locate(state.SpecOf(task), use.Mount, use.Values), use.Values.OnLoss));

    public bool HasNewPath(ServiceTask task) =>
        BindingMountsOf(task).Any(use => !_paths.Around(state.SpecOf(task).Namespace, use.Mount).Any());

    /// <returns>the records to store with the placement. A task that fails over gets one only once it runs.</returns>
    public IEnumerable<Volume> Bind(ServiceTask task, Node node)
    {
        var spec = state.SpecOf(task);
        foreach (var (mount, _) in state.AllowsNewFields() ? BindingMountsOf(task).ToList() : [])
        {
            var own = OwnCopy(spec, mount);
            if (own is not null && own.NodeId != node.Id)
                continue;
            var path = own?.HostPath!.Source == mount.Source
                ? mount.ToHostPath() with { Source = mount.Source }
                : mount.ToHostPath();
            // Like a volume's, the record is written with each placement, so that a concurrent reset rejects it.
            yield return _paths.Bind(spec, path, node, isUsed: false);
        }
    }

    /// <summary>The services that mount a path of this one, where one of the two needs a single copy.</summary>
    public IEnumerable<Service> NeighborsOf(Service service) =>
        from use in UsesOf(service)
        from other in Around(service.Spec, use.Mount)
        where PathCopies.Binds(use.Values) || PathCopies.Binds(other.Values)
        select other.Service;

    /// <summary>The nodes to which the service's paths bind it, by their records or by their content.</summary>
    public IEnumerable<NodeId> NodesOf(Service service) => UsesOf(service).Where(use => PathCopies.Binds(use.Values))
        .SelectMany(use => Locate(service.Spec, use.Mount, use.Values)?.Nodes ?? []).Select(node => node.Id);

    /// <summary>Whether admission has found all of the service's paths on the node, or on no node in particular.
    /// </summary>
    public bool WereFoundOn(Service service, NodeId node) =>
        state.DataOf(service).Mounts.All(values => values.FoundOn.IsEmpty || values.FoundOn.Contains(node));

    /// <summary>These rows only assume that each node has the path. A new service gives that up for a shared copy.
    /// </summary>
    private static bool MayJoin(MountValues values) => values is
    {
        Backing: Backing.Host, ScopeRow: MountRow.ReadOnly or MountRow.Configuration or MountRow.LogsOrCache,
    };

    private IEnumerable<PathUse> UsesOf(Service service) =>
        from mount in HostMount.AllOf(service.Spec)
        let values = EffectiveValues.Of(state, service, mount.Mount)
        where !service.Spec.Mode.IsGlobal && (PathCopies.Binds(values) || MayJoin(values))
        select new PathUse(service, mount, values);

    private IEnumerable<PathUse> Around(ServiceSpec spec, HostMount mount) =>
        Uses.Around(mount.Path).Where(use => use.Service.Namespace == spec.Namespace);

    private IEnumerable<(HostMount Mount, MountValues Values)> BindingMountsOf(ServiceTask task)
    {
        var spec = state.SpecOf(task);
        foreach (var mount in task.PinnedNode is null ? HostMount.AllOf(spec, task.Slot) : [])
        {
            var values = EffectiveValues.Of(state, task, mount.Mount);
            if (PathCopies.Binds(values))
                yield return (mount, values);
            else if (MayJoin(values) && !HasRun(task.ServiceId) && (CopiesOf(spec, mount).Any()
                || Around(spec, mount).Any(use => PathCopies.Binds(use.Values))))
                yield return (mount, EffectiveValues.AsBound(values));
        }
    }

    private VolumeLocation? Locate(ServiceSpec spec, HostMount mount, MountValues values)
    {
        // 1. The service's own copy, or else one of another service that its constraints allow.
        var copy = OwnCopy(spec, mount) ?? CopiesOf(spec, mount).Where(other => Allows(spec, other.NodeId))
            .MinBy(other => (!other.HostPath!.IsWritable, other.HostPath.Source != mount.Path, !other.IsCreated));
        if (copy is not null)
        {
            var path = PathLocation.Of(state, spec, copy);
            return new(path.Source, [(copy.NodeId, path.Hostname)]) { Path = path };
        }
        // 2. The nodes with content. A reader may be placed first, so the facts of the writers count for it too.
        var writer = Around(spec, mount).Select(use => use.Values).Prepend(values)
            .FirstOrDefault(other => other is { HasContent: true, ScopeRow: not MountRow.Bound }
                && PathCopies.Binds(other));
        var nodes = (writer?.FoundOn ?? []).Select(id => state.Node(id)).OfType<Node>()
            .Where(node => NodeEligibility.Allows(node, spec)).ToList();
        return nodes is not [var first, ..] ? null : VolumeLocation.On(mount.Path, nodes) with
        {
            Path = new(state, spec, mount.ToHostPath(), first.Id, first.Description.Hostname),
            IsAmbiguous = nodes.Count > 1,
        };
    }

    private Volume? OwnCopy(ServiceSpec spec, HostMount mount) => PathCopies.Best(
        _paths.Around(spec.Namespace, mount)
            .Where(copy => copy.Lists(spec.Name) && !PathCopies.IsWrongGuess(state, spec, copy)),
        mount);

    private IEnumerable<Volume> CopiesOf(ServiceSpec spec, HostMount mount) =>
        _paths.Around(spec.Namespace, mount).Where(copy => PathCopies.IsInEffect(state, copy));

    /// <summary>True for a removed node, so that the task waits for a user's decision.</summary>
    private bool Allows(ServiceSpec spec, NodeId id) =>
        state.Node(id) is not { } node || NodeEligibility.Allows(node, spec);

    private bool HasRun(ServiceId service) => _hasRun.TryGetValue(service, out var hasRun)
        ? hasRun
        : _hasRun[service] = state.TasksOf(service).Values.Any(VolumeMounts.HasRun);

    private sealed record PathUse(Service Service, HostMount Mount, MountValues Values);
}
