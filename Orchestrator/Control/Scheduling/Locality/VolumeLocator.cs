using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the nodes that a task requires because of its local data, for one scheduling cycle, and adds its
/// <see cref="PreferredNodes"/>. A <see cref="Volume"/> is one node's copy of a named volume. A slot is a replica, such
/// as <c>db.1</c>. A <see cref="HostPathPin"/> keeps a service on the node with the files of its bind mounts.</summary>
/// <remarks>The <see cref="FailoverPolicy"/> says when a task may start without its data. With Never, the nodes that
/// have the data are required. With NodeLost, they are required unless the task must leave them. With Always, they are
/// only preferred.</remarks>
internal sealed class VolumeLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly VolumeChangeSet _changeSet = new(state, now); // the stored copies, plus those of this cycle
    private readonly UntrackedSharing _untracked = new(state);
    private readonly DependentData _dependents = new(state);
    private readonly OpenPins _openPins = new(state);
    private bool? _isAnyDumpLoading;

    public SlotHistory History { get; } = new(state);

    public VolumeBlockers Blockers => field ??= new(state, _changeSet, now);

    private VolumeCopyFinder Finder => field ??= new(state, _changeSet);

    private VolumeBinder Binder => field ??= new(state, _changeSet, Finder);

    private PreferredNodes Preferred => field ??= new(state, History, _dependents, _untracked);

    /// <summary>Whether local data may affect the placement: the service's own, or that of another service with which
    /// it must share a node, because one uses the other's network or volumes.</summary>
    public bool AppliesTo(ServiceId service, ServiceSpec spec) =>
        state.HasMounts(spec) || HostPathPins.StoredFor(state, spec) is not null
        || _dependents.HasVolume(service) || _dependents.PinnedNodes(service).Any() || MayAwaitDumpRestore(spec);

    public DataLocation Locate(ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (Blockers.Of(task) is { } blocked) // a backup, restore or move keeps the task off all nodes
            return blocked;
        var isGlobal = task.PinnedNode is not null; // unrelated to HostPathPin
        if (isGlobal || !AppliesTo(task.ServiceId, spec))
            return DataLocation.Anywhere;

        var policy = VolumeFailover.Of(state, task.ServiceId);
        var (withData, nodesToShare) = (new List<VolumeLocation>(), new List<NodeId>());
        var awaited = new List<VolumeLocation>();
        foreach (var mount in VolumeMounts.Of(state, task))
        {
            var mustWait = mount.Owner is not null && !MayLeaveBehind(task, mount); // whatever the service's policy
            if (mount.Owner is not null && !mustWait && policy == FailoverPolicy.Never)
                continue;
            var volume = Finder.Locate(task, mount, mustWait ? FailoverPolicy.Never : policy);
            if (mustWait && volume.Nodes.Any())
                awaited.Add(volume);
            else if (volume.Nodes.Any(node => !FailsOverFrom(node.Id, task, policy)))
                withData.Add(volume);
            else // the task has no data in this volume yet, or leaves it behind
                nodesToShare.AddRange(Finder.NodesToShareWithOtherServices(task, mount, policy));
        }
        if (policy == FailoverPolicy.Always)
            return new(Required: [.. awaited], Preferred.Of(task, ownVolumes: withData, fallback: nodesToShare));
        if (RequiredBindMounts(task, spec, policy) is { } paths)
            withData.Add(paths);
        return new(Required: [.. withData, .. awaited], Preferred.Of(task, ownVolumes: [], fallback: nodesToShare));
    }

    /// <summary>Whether the slot has never run, and mounts a volume or an absolute path without a node yet.</summary>
    public bool HasNewData(ServiceTask task) => History.LastTaskOf(task) is null && (HasNewPath(state.SpecOf(task))
        || VolumeMounts.Of(state, task).Any(
            mount => VolumeMounts.IsLocal(mount.Mount) && _changeSet.CopiesOf(mount.Name).Count == 0));

    /// <inheritdoc cref="OpenPins.Place"/>
    public ImmutableArray<PlacementRecord> Pin(ServiceTask task, Node node) =>
        _openPins.Place(state.SpecOf(task), node);

    /// <summary>Records that the task's data is on the node. Store the result together with the placement.</summary>
    public ImmutableArray<Volume> Bind(ServiceTask task, Node node)
    {
        _untracked.Place(task, node.Id);
        return [.. VolumeMounts.Of(state, task).Select(mount => Binder.Bind(task, mount, node)).OfType<Volume>()];
    }

    private VolumeLocation? RequiredBindMounts(ServiceTask task, ServiceSpec spec, FailoverPolicy policy)
    {
        if (HostPathPins.Of(state, spec) is not { } pin || FailsOverFrom(pin.NodeId, task, policy))
            return null;
        if (policy == FailoverPolicy.Never && IsWrongGuess(pin, spec))
            return null;
        var path = new PathLocation(state, spec, pin);
        var nodes = _openPins.NodesFor(spec, pin)
            .Select(id => (id, state.Node(id)?.Description.Hostname ?? path.Hostname));
        return new VolumeLocation(path.Source, [.. nodes]) { Path = path };
    }

    private bool HasNewPath(ServiceSpec spec) => spec.HasSafeDefaults && AbsolutePaths.MayPin(spec).Any()
        && HostPathPins.Of(state, spec) is not ({ IsConfirmed: true } or { HasProjectPaths: true });

    /// <summary>A pin is only a guess until a task has run on its node, or a user has chosen the node. The guess is
    /// wrong if the node fails the placement constraints, unless a task is starting there.</summary>
    private bool IsWrongGuess(HostPathPin pin, ServiceSpec spec) =>
        !pin.IsConfirmed && state.Node(pin.NodeId) is { } node && !NodeEligibility.Allows(node, spec)
        && !HostPathPins.MayBeWritten(state, spec, pin);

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
