using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>The scheduler's volume binding, for one scheduling cycle. <see cref="Locate"/> finds the nodes that have a
/// task's data. After a node is chosen, <c>Bind</c> records that the task's data is there.</summary>
/// <remarks>A <see cref="Volume"/> is one node's copy of a named volume, and is active until it is replaced or removed.
/// It lists the replicas (slots, such as <c>db.1</c>) that use it. Either each node has an independent copy, or one
/// copy is bound: all tasks then run on its node, as with a local PersistentVolume.</remarks>
internal sealed class VolumeLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly VolumeChangeSet _changeSet = new(state, now); // the stored copies, plus those of this cycle
    private readonly PendingReports _reports = new(state, now); // nodes yet to report after a cluster restore
    private readonly Dictionary<ServiceId, Dictionary<int, ServiceTask>> _lastTasks = [];
    private bool? _isAnyDumpLoading;

    private bool ClusterStoresVolumes => state.Format >= Formats.Volumes; // false while a manager runs an old version

    private VolumeSharing Sharing => field ??= new(state);

    private ILookup<string, Node> NodesByDockerVolume => field ??= (
        from node in state.Nodes.Values
        from volume in node.Description.Volumes?.Volumes ?? []
        where volume.IsLocal
        select (volume.Name, Node: node)).ToLookup(pair => pair.Name, pair => pair.Node, StringComparer.Ordinal);

    /// <summary>The services that should keep their node, because a dependent has a local volume there. A dependent is
    /// a service that shares their network or volumes, and so must run on the same node.</summary>
    private HashSet<ServiceId> WithStatefulDependents => field ??= (
        from service in state.Services.Values
        where service.Spec.Template.AllMounts().Any(VolumeMounts.IsLocal)
        from dependency in Dependencies.Of(service.Spec)
        let source = state.In(service.Namespace).ResolveService(dependency.Service)
        where source is not null
        select source.Id).ToHashSet();

    private ILookup<ServiceId, NodeId> NodesOfPinnedDependents => field ??= (
        from placement in state.Placements.Values
        where placement.Pin is not null
        let dependentService = state.ServiceNamed(placement.ServiceName)
        where dependentService is not null
        from dependency in Dependencies.Of(dependentService.Spec)
        let source = state.In(dependentService.Namespace).ResolveService(dependency.Service)
        where source is not null && BindMountPinOf(dependentService.Spec) is not null
        select (source.Id, placement.Pin!.NodeId)).ToLookup(pair => pair.Id, pair => pair.NodeId);

    /// <summary>Whether placement may depend on the tasks' data, a dependent's data, or a database restore.</summary>
    public bool AppliesTo(ServiceId service, ServiceSpec spec) =>
        spec.Template.HasMounts() || HostPathPins.StoredFor(state, spec) is not null
        || HasStatefulDependent(service) || HasPinnedDependent(service) || MayAwaitDumpRestore(spec);

    public DataLocation Locate(ServiceTask task)
    {
        var spec = state.SpecOf(task);
        if (BlockerOf(task) is { } blocked)
            return blocked;
        return !IsGlobal(task) && AppliesTo(task.ServiceId, spec) ? LocateMounts(task, spec) : DataLocation.Anywhere;
    }

    /// <summary>The failover policy says when a task may start without its data: never, if the node is lost, or always.
    /// The nodes with the data are therefore required, or only preferred if the policy is Always. A task that has no
    /// data yet, or may abandon it, prefers the nodes of the volume's other users.</summary>
    private DataLocation LocateMounts(ServiceTask task, ServiceSpec spec)
    {
        var (policy, isRebalanced) = (VolumeFailover.Of(state, task.ServiceId), IsRebalanced(task));
        var required = ImmutableArray.CreateBuilder<VolumeLocation>();
        var (dataNodes, fallbackNodes) = (new List<NodeId>(), new List<NodeId>());
        foreach (var mount in VolumeMounts.Of(state, task))
        {
            var location = LocationOf(task, mount, policy);
            if (location.Nodes.IsEmpty || location.Nodes.All(node => MayAbandonDataOn(node.Id)))
                fallbackNodes.AddRange(NodesOfOtherUsers(task, mount, policy));
            else if (policy == FailoverPolicy.Always)
                dataNodes.AddRange(location.Nodes.Select(node => node.Id));
            else
                required.Add(location);
        }
        if (policy != FailoverPolicy.Always && BindMountPinOf(spec) is { } pin && IsRequired(pin))
        {
            var path = new PathLocation(state, spec, pin);
            required.Add(new(path.Source, [(pin.NodeId, path.Hostname)]) { Path = path });
        }
        return new(required.ToImmutable(), isRebalanced ? [] : PreferredNodes(task, spec, dataNodes, fallbackNodes));

        // A pin is unconfirmed until a task has run on its node, or a user has chosen the node. An unconfirmed pin is
        // ignored if the node fails the placement constraints.
        bool IsRequired(HostPathPin pin) => policy == FailoverPolicy.Never
            ? pin.IsConfirmed || state.Node(pin.NodeId) is not { } node || NodeEligibility.Allows(node, spec)
            : !MayAbandonDataOn(pin.NodeId);

        bool MayAbandonDataOn(NodeId id) =>
            policy != FailoverPolicy.Never && (isRebalanced || IsUnusable(id, task, spec));
    }

    /// <summary>Rebalancing evicted the slot's last task, or a task whose network or volumes it shared.</summary>
    private bool IsRebalanced(ServiceTask task) => LastTaskOf(task) is { } last
        && (last.Allocation?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).Append(last)
            .Any(moved => moved?.Eviction is { IsRebalancing: true });

    private ImmutableArray<NodeId> PreferredNodes(
        ServiceTask task, ServiceSpec spec, List<NodeId> dataNodes, List<NodeId> fallbackNodes)
    {
        if (dataNodes.Count == 0)
            AddPinnedOrLastNode(dataNodes, task, spec);
        dataNodes.RemoveAll(node => IsRejectedOn(node, task));
        return [.. dataNodes.Count > 0 ? dataNodes : fallbackNodes];
    }

    /// <summary>Prefers a pinned node, or else the slot's last node if data may have been left there.</summary>
    private void AddPinnedOrLastNode(List<NodeId> preferred, ServiceTask task, ServiceSpec spec)
    {
        // A service without bind mounts has a pin only if it shares volumes or a network stack with a pinned service.
        preferred.AddRange(HostPathPins.StoredFor(state, spec) is { Paths.IsEmpty: true } pin
            ? [pin.NodeId]
            : NodesOfPinnedDependents[task.ServiceId]);
        if (preferred.Count > 0 || LastNodeOf(task) is not { } lastNode || !Dependencies.Of(spec).IsEmpty)
            return;
        if (spec.Template.AllMounts().Any(VolumeMounts.MayContainUntrackedData) || HasStatefulDependent(task.ServiceId))
            preferred.Add(lastNode);
    }

    private bool IsUnusable(NodeId id, ServiceTask task, ServiceSpec spec)
    {
        if (state.Node(id) is not { } node || !NodeEligibility.Allows(node, spec))
            return true;
        return VolumeFailover.IsLost(node) && (node.IsDown || !VolumeDrains.KeepsTask(state, node, task));
    }

    /// <summary>Returns a location that allows no node while a backup, restore or move has locked the task's volume, or
    /// while a node has yet to report its volumes. Otherwise returns null.</summary>
    public DataLocation? BlockerOf(ServiceTask task)
    {
        var mounts = VolumeMounts.Of(state, task);
        var lockedCopy = LockedCopyOf(task, mounts)
            ?? DumpLoads.LoadAwaitedBy(state, _changeSet, task, mounts); // a copy that is loading a database dump
        if (lockedCopy is not null)
            return Blocked(lockedCopy.Name, VolumeLocks.ReasonOf(lockedCopy));
        foreach (var mount in mounts)
            if (VolumeMounts.IsLocal(mount.Mount)
                && _reports.ReasonToWait(mount.Name, failsOver: IsGlobal(task) || MayFailOver(task)) is { } reason)
                return Blocked(mount.Name, reason);
        return null;

        static DataLocation Blocked(string volume, string? why) => new([new(volume, []) { LockReason = why }], []);
    }

    private Volume? LockedCopyOf(ServiceTask task, ImmutableArray<VolumeMount> mounts)
    {
        foreach (var mount in mounts)
            foreach (var copy in _changeSet.CopiesOf(mount.Name))
                if (copy is { IsActive: true, Lock.StopsTasks: true } && MayUse(task, copy))
                    return copy;
        return null;
    }

    /// <summary>A global task uses its node's copy. A replica uses its slot's copy, but may use any copy if its slot
    /// has none or if it can fail over.</summary>
    private bool MayUse(ServiceTask task, Volume copy)
    {
        if (IsGlobal(task))
            return task.PinnedNode == copy.NodeId;
        var slotCopy = _changeSet.OfSlot(copy.Name, state.NameOf(task));
        return slotCopy is null || slotCopy.Id == copy.Id || MayFailOver(task);
    }

    /// <summary>The newest task of the same slot that has run.</summary>
    public ServiceTask? LastTaskOf(ServiceTask task)
    {
        if (!_lastTasks.TryGetValue(task.ServiceId, out var slots))
            _lastTasks[task.ServiceId] = slots = VolumeMounts.LastRunOf(state, task.ServiceId);
        return slots.GetValueOrDefault(task.Slot);
    }

    /// <summary>The slot's last node. A removed slot may lack tasks, so its placement record comes first.</summary>
    public NodeId? LastNodeOf(ServiceTask task) => LastTaskOf(task) is { Desired: < TaskState.Remove } last
        ? last.NodeId
        : state.Placements.GetValueOrDefault(ServiceNameOf(task))?.NodeOf(task.Slot) ?? LastTaskOf(task)?.NodeId;

    /// <summary>Whether an earlier task of the slot, even of a removed service, holds resources on the node.</summary>
    public bool HasPredecessorOn(NodeId node, ServiceTask task) => LastTaskOf(task) is { } last && last.NodeId == node
        ? last.Status.State.HoldsResources()
        : state.TasksOn(node).Values.Any(old => old.Slot == task.Slot && old.ServiceId != task.ServiceId
            && old.Status.State.HoldsResources() && ServiceNameOf(old) == ServiceNameOf(task));

    public bool HasNewVolume(ServiceTask task) => ClusterStoresVolumes && LastTaskOf(task) is null
        && VolumeMounts.Of(state, task).Any(
            mount => VolumeMounts.IsLocal(mount.Mount) && _changeSet.CopiesOf(mount.Name).Count == 0);

    /// <returns>the volume records to store in the same transaction as the task's placement</returns>
    public ImmutableArray<Volume> Bind(ServiceTask task, Node node) => ClusterStoresVolumes
        ? [.. VolumeMounts.Of(state, task).Select(mount => Bind(task, mount, node)).OfType<Volume>()]
        : [];

    private Volume? Bind(ServiceTask task, VolumeMount mount, Node node)
    {
        var volume = _changeSet.ActiveOn(mount.Name, node.Id);
        if (volume is null && !mount.IsLocalOn(node))
            return null;
        if (VolumeMounts.SlotOf(state, task) is not { } slot) // a global task has no slot to record
            return _changeSet.Put(volume ?? NewCopy(task, mount.Name, node));
        var policy = VolumeFailover.Of(state, task.ServiceId);
        if (LocationOf(task, mount, policy) is { Nodes.IsEmpty: false } location && !location.IsOn(node.Id))
            volume = (volume ?? FailoverCopy(task, mount.Name, node)) with
            {
                Warning = $"task {slot}.{task.Id} fails over to node {node.Description.Hostname} without its data: "
                    + location,
            };
        return _changeSet.Put(WithSlot(volume ?? NewCopy(task, mount.Name, node), slot, task, mount, policy));
    }

    /// <summary>Assigns the copy to the slot. The first copy in use becomes bound, unless each node gets one.</summary>
    private Volume WithSlot(Volume volume, string slot, ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (_changeSet.OfSlot(mount.Name, slot) is not null)
            return volume;
        var becomesBound = !UsesCopyPerNode(task, mount, policy)
            && !_changeSet.CopiesOf(mount.Name).Any(copy => copy.IsBound || IsUsedBySlots(copy));
        return volume with { Slots = volume.Slots.Add(slot), IsPerNode = volume.IsPerNode && !becomesBound };
    }

    /// <summary>Never reuses an old copy's Docker volume name, because a task must start empty after a reset.</summary>
    private Volume NewCopy(ServiceTask task, string name, Node node)
    {
        var copies = _changeSet.CopiesOf(name);
        var volume = WithUnusedId(task, name, node) with { IsPerNode = true }; // WithSlot may make it bound
        var isTaken = copies.Any(copy => copy.NodeId == node.Id && copy.EngineName == name)
            || (copies.Any(copy => !copy.IsActive) && node.Description.Volumes?.Find(name) is not null);
        return isTaken ? volume with { EngineName = $"{name}-{volume.Id[..8]}" } : volume;
    }

    /// <summary>IDs derive from the task, so they can collide if a cluster restore places the task again.</summary>
    private Volume WithUnusedId(ServiceTask task, string name, Node node)
    {
        var volume = _changeSet.New(name, node, task.Key);
        while (_changeSet.CopiesOf(name).Any(copy => copy.Id == volume.Id || copy.StoredDataId == volume.Id))
            volume = _changeSet.New(name, node, volume.Id);
        return volume;
    }

    /// <summary>A failover reuses the node's old copy, as Swarm mode does; otherwise copies would pile up. It skips a
    /// copy that is being removed, is locked, or was left half written by a move or restore.</summary>
    private Volume FailoverCopy(ServiceTask task, string name, Node node)
    {
        var stale = _changeSet.CopiesOf(name)
            .Where(copy => copy.NodeId == node.Id && copy is { RemovalId: "", IsIncomplete: false, Lock: null })
            .MaxBy(copy => copy.Meta.CreatedAt);
        if (stale is null)
            return NewCopy(task, name, node);
        // The reused data is outdated, so it gets a new data ID, and backups treat it as different data.
        var clusterStoresDataIds = state.Format >= Formats.Pods; // the state format version that added the field
        var dataId = clusterStoresDataIds ? WithUnusedId(task, name, node).Id : "";
        return stale with { IsStale = false, IsPerNode = true, IsCreated = false, Slots = [], StoredDataId = dataId };
    }

    /// <summary>Whether several replicas of the task's service mount this volume name, as opposed to one name per slot.
    /// Uses the current replica count, which may differ from that of the task's revision.</summary>
    private bool IsSharedByReplicas(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task), mount.Mount);

    /// <summary>Replicas that share a volume name each use their own node's copy. The exception is a volume that a
    /// single-replica service mounts too: without failover, all tasks then use one bound copy.</summary>
    private bool UsesCopyPerNode(ServiceTask task, VolumeMount mount, FailoverPolicy policy) =>
        IsSharedByReplicas(task, mount)
        && (policy != FailoverPolicy.Never || !Sharing.HasSingleReplicaUser(mount.Name));

    /// <summary>The nodes that have the task's data for one mount. The first rule that applies decides.</summary>
    private VolumeLocation LocationOf(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!ClusterStoresVolumes)
            return LocationFromHistory(task, mount);
        // 1. A replica returns to the copy that it has used before.
        if (_changeSet.OfSlot(mount.Name, state.NameOf(task)) is { } ownCopy)
            return LocationOfCopies(mount, [ownCopy]);
        // 2. It uses the bound copy, unless its service's replicas share the volume name and may fail over.
        var copies = _changeSet.CopiesOf(mount.Name);
        var ignoresBoundCopy = policy != FailoverPolicy.Never && IsSharedByReplicas(task, mount);
        if (!ignoresBoundCopy && copies.FirstOrDefault(copy => copy.IsBound) is { } bound)
            return LocationOfCopies(mount, [bound]);
        // 3. It may run anywhere if each node gets its own copy, or if the volume is not on a node's disk.
        if (UsesCopyPerNode(task, mount, policy) || (copies.Count == 0 && !VolumeMounts.IsLocal(mount.Mount)))
            return AnyNode(mount);
        // 4. If no replica has ever used the volume, the task looks for an existing Docker volume of that name.
        if (copies.All(copy => copy.IsActive && copy.Slots.IsEmpty))
            return LocationOfUntrackedVolume(task, mount, policy);
        // 5. One of several replicas that share the name may start a new copy. Any other task joins a copy in use.
        return IsSharedByReplicas(task, mount) ? AnyNode(mount) : LocationOfCopies(mount, copies.Where(IsUsedBySlots));
    }

    /// <summary>A location without nodes, which lets the task create a copy wherever it is placed.</summary>
    private VolumeLocation AnyNode(VolumeMount mount) => LocationOfCopies(mount, []);

    /// <summary>A cluster with an older manager stores no volumes, so only the task history shows the node.</summary>
    private VolumeLocation LocationFromHistory(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsLocal(mount.Mount) && LastTaskOf(task) is { } last && state.Node(last.NodeId!.Value) is { } node
            ? new VolumeLocation(mount.Name, [(node.Id, node.Description.Hostname)])
            : new VolumeLocation(mount.Name, []);

    private VolumeLocation LocationOfCopies(VolumeMount mount, IEnumerable<Volume> copies) =>
        new(mount.Name, [.. copies.Select(copy => (copy.NodeId, copy.Hostname))])
        {
            IsLost = copies.All(copy => state.Node(copy.NodeId) is not { IsReady: true }),
        };

    /// <summary>Adopts a volume that was created by hand, by Swarm mode or by an earlier version.</summary>
    private VolumeLocation LocationOfUntrackedVolume(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        var nodes = NodesByDockerVolume[mount.Name]
            .Where(node => NodeEligibility.Allows(node, state.SpecOf(task)) && !HasGlobalServiceCopy(node, mount.Name));
        var found = new VolumeLocation(mount.Name, [.. nodes.Select(node => (node.Id, node.Description.Hostname))]);
        return found with { IsAmbiguous = found.Nodes.Length > 1 && policy != FailoverPolicy.Always };
    }

    private bool HasGlobalServiceCopy(Node node, string name) => Sharing.HasGlobalUser(name)
        && node.Description.Volumes!.Find(name)!.Id == _changeSet.ActiveOn(name, node.Id)?.Id;

    /// <summary>For a task without its own copy: the nodes where the volume's other users run, or could run.</summary>
    private IEnumerable<NodeId> NodesOfOtherUsers(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!VolumeMounts.IsLocal(mount.Mount) || UsesCopyPerNode(task, mount, policy))
            return [];
        var active = _changeSet.CopiesOf(mount.Name).Where(copy => copy.IsActive).Select(copy => copy.NodeId).ToArray();
        if (active.Length == 0)
            return Sharing.NodesFor(mount.Name, _changeSet);
        return IsSharedByReplicas(task, mount) ? [] : active;
    }

    /// <summary>The pin that keeps a service on the node with the files of its bind mounts; null if none.</summary>
    private HostPathPin? BindMountPinOf(ServiceSpec spec) => HostPathPins.Of(state, spec);

    private string ServiceNameOf(ServiceTask task) => HostPathPins.KeyOf(state.SpecOf(task));

    private static bool IsGlobal(ServiceTask task) => task.PinnedNode is not null; // created for one specific node

    private static bool IsUsedBySlots(Volume copy) => copy is { IsActive: true, Slots.IsEmpty: false };

    private bool MayFailOver(ServiceTask task) => VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never;

    private bool HasStatefulDependent(ServiceId id) => !state.Volumes.IsEmpty && WithStatefulDependents.Contains(id);

    private bool HasPinnedDependent(ServiceId id) => !state.Placements.IsEmpty && NodesOfPinnedDependents.Contains(id);

    private bool MayAwaitDumpRestore(ServiceSpec spec) =>
        !Dependencies.Of(spec).IsEmpty && (_isAnyDumpLoading ??= state.Volumes.Values.Any(DumpLoads.IsLoading));

    /// <summary>The node keeps rejecting the revision, for example because the bind source is gone.</summary>
    private bool IsRejectedOn(NodeId node, ServiceTask task) =>
        task.Restart?.Failures >= TaskGroupContext.FailureThreshold
        && state.Task(task.Restart.Replaces) is { Status.State: TaskState.Rejected } previous
        && previous.NodeId == node && previous.Revision == task.Revision;
}
