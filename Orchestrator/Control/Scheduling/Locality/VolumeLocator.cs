using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the nodes that a task requires because of its local data, for one scheduling cycle, and adds its
/// <see cref="PreferredNodes"/>. A <see cref="Volume"/> is one node's copy of a volume or host path. A slot is a
/// replica, such as <c>db.1</c>.</summary>
/// <remarks>The <see cref="FailoverPolicy"/> says when a task may start without its data. With Never, the nodes that
/// have the data are required. With NodeLost, they are required unless the task must leave them. With Always, they are
/// only preferred.</remarks>
internal sealed class VolumeLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly VolumeChangeSet _changeSet = new(state, now); // the stored copies, plus those of this cycle
    private readonly UntrackedSharing _untracked = new(state);
    private readonly PathLocator _paths = new(state, now);
    private bool? _isAnyDumpLoading;

    public SlotHistory History { get; } = new(state);

    public VolumeBlockers Blockers => field ??= new(state, _changeSet, now);

    private DependentData Dependents => field ??= new(state, _paths);

    private VolumeSharing Sharing => field ??= new(state, _paths);

    private VolumeCopyFinder Finder => field ??= new(state, _changeSet, Sharing);

    private VolumeBinder Binder => field ??= new(state, _changeSet, Finder);

    private PreferredNodes Preferred => field ??= new(state, History, Dependents, _untracked);

    /// <summary>Whether local data may affect the placement: the service's own, or that of another service with which
    /// it must share a node, because one uses the other's network or volumes.</summary>
    public bool AppliesTo(ServiceId service, ServiceSpec spec) =>
        state.HasMounts(spec)
        || Dependents.HasVolume(service) || Dependents.NodesOfPaths(service).Any() || MayAwaitDumpRestore(spec);

    public DataLocation Locate(ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (Blockers.Of(task) is { } blocked) // a backup, restore or move keeps the task off all nodes
            return blocked;
        if (task.PinnedNode is not null || !AppliesTo(task.ServiceId, spec))
            return DataLocation.Anywhere;

        var (required, preferred, hasNewData) = (new List<VolumeLocation>(), new List<VolumeLocation>(), false);
        List<NodeId> nodesToShare = [];
        foreach (var mount in VolumeMounts.Of(state, task))
        {
            var policy = VolumeFailover.Of(state, task, mount);
            if (mount.Owner is not null && !MayLeaveBehind(task, mount))
                policy = FailoverPolicy.Never; // whatever the service states for its other mounts
            else if (mount.Owner is not null && policy == FailoverPolicy.Never)
                continue;
            if (!TryAdd(Finder.Locate(task, mount, policy), policy))
                nodesToShare.AddRange(Finder.NodesToShareWithOtherServices(task, mount));
        }
        foreach (var (path, policy) in _paths.Locate(task))
            if (!required.Exists(other => other.Path is not null && path?.Nodes.SequenceEqual(other.Nodes) == true))
                hasNewData |= !TryAdd(path, policy);
        if (required.Exists(one => one.Nodes.Length == 1)) // other data decides between the nodes with content
            required = required.ConvertAll(one => one.Path is null ? one : one with { IsAmbiguous = false });
        if (hasNewData && state.Service(task.ServiceId) is { } service)
            nodesToShare.AddRange(Sharing.NodesFor(service, _changeSet));
        return new([.. required], Preferred.Of(task, ownVolumes: preferred, fallback: nodesToShare));

        // False if the task has no data there yet, or leaves it behind.
        bool TryAdd(VolumeLocation? location, FailoverPolicy policy)
        {
            if (location is null || location.Nodes.All(node => FailsOverFrom(node.Id, task, policy)))
                return false;
            (policy == FailoverPolicy.Always ? preferred : required).Add(location);
            return true;
        }
    }

    /// <summary>Whether the slot has never run, and mounts a volume or an absolute path without a node yet.</summary>
    public bool HasNewData(ServiceTask task) => History.LastTaskOf(task) is null && (_paths.HasNewPath(task)
        || VolumeMounts.Of(state, task).Any(
            mount => VolumeMounts.IsLocal(mount.Mount) && _changeSet.CopiesOf(mount.Name).Count == 0));

    /// <summary>Records that the task's data is on the node. Store the result together with the placement.</summary>
    public ImmutableArray<Volume> Bind(ServiceTask task, Node node)
    {
        _untracked.Place(task, node.Id);
        return
        [
            .. VolumeMounts.Of(state, task).Select(mount => Binder.Bind(task, mount, node)).OfType<Volume>(),
            .. _paths.Bind(task, node),
        ];
    }

    private bool MayLeaveBehind(ServiceTask task, VolumeMount mount) =>
        state.Service(task.ServiceId) is { } service && _changeSet.CopiesOf(mount.Name).Any(copy =>
            copy is { IsActive: true, Owner: not null } && KeptVolumes.MayLeaveBehind(state, service, copy));

    /// <summary>Whether the task leaves its data on the node behind.</summary>
    private bool FailsOverFrom(NodeId node, ServiceTask task, FailoverPolicy policy) =>
        policy != FailoverPolicy.Never && (History.WasRebalanced(task) || IsUnusable(state, node, task));

    /// <summary>The node is removed, excluded by constraints, down or drained. A drain with <c>--move-volumes</c> does
    /// not count, because the task stays until its volumes have moved.</summary>
    public static bool IsUnusable(StateSnapshot state, NodeId id, ServiceTask task)
    {
        if (state.Node(id) is not { } node || !NodeEligibility.Allows(node, state.SpecOf(task)) || node.IsDown)
            return true;
        return VolumeFailover.IsLost(node) && !VolumeDrains.KeepsTask(state, node, task);
    }

    /// <summary>A task waits while a dump is loaded into the service whose network or volumes it shares. It may have no
    /// mounts of its own, but must still pass <see cref="Blockers"/>.</summary>
    private bool MayAwaitDumpRestore(ServiceSpec spec) =>
        !Dependencies.Of(spec).IsEmpty && (_isAnyDumpLoading ??= state.Volumes.Values.Any(DumpLoads.IsLoading));
}
