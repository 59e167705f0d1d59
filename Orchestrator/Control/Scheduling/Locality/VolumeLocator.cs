using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the nodes that have a task's data, and binds its volumes, within one scheduling run.</summary>
/// <remarks>
/// A copy (a <see cref="Volume"/> row) is a named volume on one node, like a local PersistentVolume. All tasks use a
/// bound copy, while per-node copies are independent. A pin is a node affinity for a service's bind mounts. A dependent
/// uses another service's network or volumes, so both must run on one node.
/// </remarks>
internal sealed class VolumeLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly VolumeDraft _draft = new(state, now); // the stored copies, plus those of this run
    private readonly PendingReports _reports = new(state, now); // nodes' volume lists, awaited after a cluster restore
    private readonly Dictionary<ServiceId, Dictionary<int, ServiceTask>> _lastTasks = [];
    private bool? _hasDumpLoads;

    private VolumeSharing Sharing => field ??= new(state);

    /// <summary>Nodes by the names of the local volumes in their engines.</summary>
    private ILookup<string, Node> EngineVolumes => field ??= (
        from node in state.Nodes.Values
        from volume in node.Description.Volumes?.Volumes ?? []
        where volume.IsLocal
        select (volume.Name, Node: node)).ToLookup(pair => pair.Name, pair => pair.Node, StringComparer.Ordinal);

    /// <summary>Services with a dependent that has a local volume, and so could not follow them elsewhere.</summary>
    private HashSet<ServiceId> WithStatefulDependents => field ??=
    [
        .. from service in state.Services.Values
           where service.Spec.Template.AllMounts().Any(VolumeMounts.IsLocal)
           from dependency in Dependencies.Of(service.Spec)
           let source = state.In(service.Namespace).ResolveService(dependency.Service)
           where source is not null
           select source.Id,
    ];

    /// <summary>The nodes to which dependents are pinned, keyed by the service that they depend on.</summary>
    private ILookup<ServiceId, NodeId> DependentNodes => field ??= (
        from row in state.Placements.Values
        where row.Pin is not null
        let dependentService = state.ServiceNamed(row.ServiceName)
        where dependentService is not null
        from dependency in Dependencies.Of(dependentService.Spec)
        let source = state.In(dependentService.Namespace).ResolveService(dependency.Service)
        where source is not null && HostPathPins.Of(state, dependentService.Spec) is not null
        select (source.Id, row.Pin!.NodeId)).ToLookup(pair => pair.Id, pair => pair.NodeId);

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

    /// <summary>Requires the nodes that have the task's data, or only prefers them if its failover policy is Always. A
    /// task that has no data yet, or may abandon it, prefers the nodes of the volume's other users.</summary>
    private DataLocation LocateMounts(ServiceTask task, ServiceSpec spec)
    {
        var (policy, isRebalanced) = (VolumeFailover.Of(state, task.ServiceId), IsRebalanced(task));
        var required = ImmutableArray.CreateBuilder<VolumeLocation>();
        var (own, fallback) = (new List<NodeId>(), new List<NodeId>());
        foreach (var mount in VolumeMounts.Of(state, task))
        {
            var location = LocationOf(task, mount, policy);
            if (location.Nodes.IsEmpty || location.Nodes.All(node => MayLeaveDataOn(node.Id)))
                fallback.AddRange(AlternativesFor(task, mount, policy));
            else if (policy == FailoverPolicy.Always)
                own.AddRange(location.Nodes.Select(node => node.Id));
            else
                required.Add(location);
        }
        if (policy != FailoverPolicy.Always && HostPathPins.Of(state, spec) is { } pin && IsRequired(pin))
        {
            var path = new PathLocation(state, spec, pin);
            required.Add(new(path.Source, [(pin.NodeId, path.Hostname)]) { Path = path });
        }
        return new(required.ToImmutable(), isRebalanced ? [] : PreferredNodes(task, spec, own, fallback));

        // If no node met the constraints at deployment, the pin is unconfirmed until the first task runs.
        bool IsRequired(HostPathPin pin) => policy == FailoverPolicy.Never
            ? pin.IsConfirmed || state.Node(pin.NodeId) is not { } node || PlacementFit.Allows(node, spec)
            : !MayLeaveDataOn(pin.NodeId);

        // A task fails over if its policy allows it, and it was rebalanced or cannot use the node.
        bool MayLeaveDataOn(NodeId id) =>
            policy != FailoverPolicy.Never && (isRebalanced || IsUnusable(id, task, spec));
    }

    /// <summary>Rebalancing evicted the slot's last task, or a task whose network or volumes it shared.</summary>
    private bool IsRebalanced(ServiceTask task) => LastTaskOf(task) is { } last
        && (last.Grant?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).Append(last)
            .Any(moved => moved?.Eviction is { IsRebalancing: true });

    private ImmutableArray<NodeId> PreferredNodes(
        ServiceTask task, ServiceSpec spec, List<NodeId> own, List<NodeId> fallback)
    {
        if (own.Count == 0)
            AddPinnedOrLastNode(own, task, spec);
        own.RemoveAll(node => IsRejectedOn(node, task));
        return [.. own.Count > 0 ? own : fallback];
    }

    /// <summary>Prefers a pinned node, or else the slot's last node if data may have been left there.</summary>
    private void AddPinnedOrLastNode(List<NodeId> preferred, ServiceTask task, ServiceSpec spec)
    {
        // A pin without paths only makes the service start beside a pinned one.
        preferred.AddRange(HostPathPins.StoredFor(state, spec) is { Paths.IsEmpty: true } pin
            ? [pin.NodeId]
            : DependentNodes[task.ServiceId]);
        if (preferred.Count > 0 || LastNodeOf(task) is not { } lastNode || !Dependencies.Of(spec).IsEmpty)
            return;
        if (spec.Template.AllMounts().Any(VolumeMounts.MayContainUntrackedData) || HasStatefulDependent(task.ServiceId))
            preferred.Add(lastNode);
    }

    private bool IsUnusable(NodeId id, ServiceTask task, ServiceSpec spec)
    {
        if (state.Node(id) is not { } node || !PlacementFit.Allows(node, spec))
            return true;
        return VolumeFailover.IsLost(node) && (node.IsDown || !VolumeDrains.KeepsTask(state, node, task));
    }

    /// <summary>Returns a location that allows no node while a backup, restore or move has locked the task's volume, or
    /// while a node has yet to report its volumes. Otherwise returns null.</summary>
    public DataLocation? BlockerOf(ServiceTask task)
    {
        var mounts = VolumeMounts.Of(state, task);
        if ((LockedCopyOf(task, mounts) ?? DumpLoads.LoadAwaitedBy(state, _draft, task, mounts)) is { } locked)
            return Blocked(locked.Name, VolumeLocks.ReasonOf(locked));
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
            foreach (var copy in _draft.CopiesOf(mount.Name))
                if (copy is { IsActive: true, Lock.StopsTasks: true } && MayUse(task, copy))
                    return copy;
        return null;
    }

    /// <summary>A global task uses its node's copy. A replica uses its slot's copy, but may use any copy if its slot
    /// has none or if it can fail over.</summary>
    private bool MayUse(ServiceTask task, Volume copy) => IsGlobal(task)
        ? task.PinnedNode == copy.NodeId
        : _draft.OfSlot(copy.Name, state.NameOf(task)) is not { } own || own.Id == copy.Id || MayFailOver(task);

    /// <summary>The newest task of the same slot that has run.</summary>
    public ServiceTask? LastTaskOf(ServiceTask task)
    {
        if (!_lastTasks.TryGetValue(task.ServiceId, out var slots))
            _lastTasks[task.ServiceId] = slots = VolumeMounts.LastRunOf(state, task.ServiceId);
        return slots.GetValueOrDefault(task.Slot);
    }

    /// <summary>A removed slot's task history is incomplete, so the stored placement record takes precedence.</summary>
    public NodeId? LastNodeOf(ServiceTask task) => LastTaskOf(task) is { Desired: < TaskState.Remove } last
        ? last.NodeId
        : state.Placements.GetValueOrDefault(ServiceNameOf(task))?.NodeOf(task.Slot) ?? LastTaskOf(task)?.NodeId;

    /// <summary>Whether an earlier task of the slot, even of a removed service, holds resources on the node.</summary>
    public bool HasPredecessorOn(NodeId node, ServiceTask task) => LastTaskOf(task) is { } last && last.NodeId == node
        ? last.Status.State.HoldsResources()
        : state.TasksOn(node).Values.Any(old => old.Slot == task.Slot && old.ServiceId != task.ServiceId
            && old.Status.State.HoldsResources() && ServiceNameOf(old) == ServiceNameOf(task));

    public bool HasNewVolume(ServiceTask task) => state.Format >= Formats.Volumes && LastTaskOf(task) is null
        && VolumeMounts.Of(state, task).Any(
            mount => VolumeMounts.IsLocal(mount.Mount) && _draft.CopiesOf(mount.Name).Count == 0);

    /// <returns>the rows to store together with the placement</returns>
    public ImmutableArray<Volume> Bind(ServiceTask task, Node node) => state.Format < Formats.Volumes
        ? []
        : [.. VolumeMounts.Of(state, task).Select(mount => Bind(task, mount, node)).OfType<Volume>()];

    private Volume? Bind(ServiceTask task, VolumeMount mount, Node node)
    {
        var volume = _draft.ActiveOn(mount.Name, node.Id);
        if (volume is null && !mount.IsLocalOn(node))
            return null;
        if (VolumeMounts.SlotOf(state, task) is not { } slot) // a global task has no slot to record
            return _draft.Put(volume ?? NewCopy(task, mount.Name, node));
        var policy = VolumeFailover.Of(state, task.ServiceId);
        if (LocationOf(task, mount, policy) is { Nodes.IsEmpty: false } location && !location.IsOn(node.Id))
            volume = (volume ?? FailoverCopy(task, mount.Name, node)) with
            {
                Warning = $"task {slot}.{task.Id} fails over to node {node.Description.Hostname} without its data: "
                    + location,
            };
        return _draft.Put(WithSlot(volume ?? NewCopy(task, mount.Name, node), slot, task, mount, policy));
    }

    /// <summary>Assigns the copy to the slot. The first slot binds it, unless replicas need a copy per node.</summary>
    private Volume WithSlot(Volume volume, string slot, ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (_draft.OfSlot(mount.Name, slot) is not null)
            return volume;
        var binds = !IsPerNode(task, mount, policy)
            && !_draft.CopiesOf(mount.Name).Any(copy => copy.IsBound || IsUsedBySlots(copy));
        return volume with { Slots = volume.Slots.Add(slot), IsPerNode = volume.IsPerNode && !binds };
    }

    /// <summary>After a volume reset the task must start empty, so the copy never reuses an old copy's name.</summary>
    private Volume NewCopy(ServiceTask task, string name, Node node)
    {
        var (copies, volume) = (_draft.CopiesOf(name), WithUnusedId(task, name, node) with { IsPerNode = true });
        var isTaken = copies.Any(copy => copy.NodeId == node.Id && copy.EngineName == name)
            || (copies.Any(copy => !copy.IsActive) && node.Description.Volumes?.Find(name) is not null);
        return isTaken ? volume with { EngineName = $"{name}-{volume.Id[..8]}" } : volume;
    }

    /// <summary>Skips IDs that are in use. IDs derive from the task, which a cluster restore may place again.</summary>
    private Volume WithUnusedId(ServiceTask task, string name, Node node)
    {
        var row = _draft.New(name, node, task.Key);
        while (_draft.CopiesOf(name).Any(copy => copy.Id == row.Id || copy.Origin == row.Id))
            row = _draft.New(name, node, row.Id);
        return row;
    }

    /// <summary>A failover reuses the node's old copy, as Swarm mode does; otherwise copies would pile up.</summary>
    private Volume FailoverCopy(ServiceTask task, string name, Node node) =>
        _draft.CopiesOf(name)
            .Where(copy => copy.NodeId == node.Id && copy is { Removal: "", IsIncomplete: false, Lock: null })
            .MaxBy(copy => copy.Meta.CreatedAt) is { } stale
            ? stale with
            {
                IsStale = false, IsPerNode = true, IsCreated = false, Slots = [],
                // The reused data is outdated, so it gets a new origin ID, and backups treat it as replaced.
                Origin = state.Format < Formats.Pods ? "" : WithUnusedId(task, name, node).Id,
            }
            : NewCopy(task, name, node);

    /// <summary>In order: the slot's own copy, the bound copy, other slots' copies, volumes in the engines.</summary>
    /// <returns>no nodes if the task may create a new copy</returns>
    private VolumeLocation LocationOf(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (state.Format < Formats.Volumes)
            return LocationFromHistory(task, mount);
        if (_draft.OfSlot(mount.Name, state.NameOf(task)) is { } own)
            return LocationOfCopies(mount, [own]);
        var copies = _draft.CopiesOf(mount.Name);
        var followsBoundCopy = policy == FailoverPolicy.Never || !IsSharedByReplicas(task, mount);
        if (followsBoundCopy && copies.FirstOrDefault(copy => copy.IsBound) is { } bound)
            return LocationOfCopies(mount, [bound]);
        if (IsPerNode(task, mount, policy) || (copies.Count == 0 && !VolumeMounts.IsLocal(mount.Mount)))
            return LocationOfCopies(mount, []);
        var isTracked = copies.Any(copy => !copy.IsActive || !copy.Slots.IsEmpty); // replaced, or used by a slot
        return isTracked
            ? LocationOfCopies(mount, copies.Where(copy => IsUsedBySlots(copy) && !IsSharedByReplicas(task, mount)))
            : LocationInEngines(task, mount, policy);
    }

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
    private VolumeLocation LocationInEngines(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        var nodes = EngineVolumes[mount.Name]
            .Where(node => PlacementFit.Allows(node, state.SpecOf(task)) && !HasGlobalServiceCopy(node, mount.Name));
        var found = new VolumeLocation(mount.Name, [.. nodes.Select(node => (node.Id, node.Description.Hostname))]);
        return found with { IsAmbiguous = found.Nodes.Length > 1 && policy != FailoverPolicy.Always };
    }

    private bool HasGlobalServiceCopy(Node node, string name) => Sharing.HasGlobalUser(name)
        && node.Description.Volumes!.Find(name)!.Id == _draft.ActiveOn(name, node.Id)?.Id;

    /// <summary>For a task without its own copy: the nodes where the volume's other users run, or could run.</summary>
    private IEnumerable<NodeId> AlternativesFor(ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (!VolumeMounts.IsLocal(mount.Mount) || IsPerNode(task, mount, policy))
            return [];
        var active = _draft.CopiesOf(mount.Name).Where(copy => copy.IsActive).Select(copy => copy.NodeId).ToArray();
        if (active.Length == 0)
            return Sharing.NodesFor(mount.Name, _draft);
        return IsSharedByReplicas(task, mount) ? [] : active;
    }

    /// <summary>Whether replicas that share a volume name each use their own node's copy. Without failover, they must
    /// use one bound copy instead if a single-replica service mounts the volume too.</summary>
    private bool IsPerNode(ServiceTask task, VolumeMount mount, FailoverPolicy policy) =>
        IsSharedByReplicas(task, mount)
        && (policy != FailoverPolicy.Never || !Sharing.HasSingleReplicaUser(mount.Name));

    /// <summary>Uses the current replica count, which may differ from that of the task's revision.</summary>
    private bool IsSharedByReplicas(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsSharedByReplicas(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task), mount.Mount);

    private string ServiceNameOf(ServiceTask task) => HostPathPins.KeyOf(state.SpecOf(task));

    private static bool IsGlobal(ServiceTask task) => task.PinnedNode is not null;

    private static bool IsUsedBySlots(Volume copy) => copy is { IsActive: true, Slots.IsEmpty: false };

    private bool MayFailOver(ServiceTask task) => VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Never;

    private bool HasStatefulDependent(ServiceId id) => !state.Volumes.IsEmpty && WithStatefulDependents.Contains(id);

    private bool HasPinnedDependent(ServiceId id) => !state.Placements.IsEmpty && DependentNodes.Contains(id);

    private bool MayAwaitDumpRestore(ServiceSpec spec) =>
        !Dependencies.Of(spec).IsEmpty && (_hasDumpLoads ??= state.Volumes.Values.Any(DumpLoads.IsLoading));

    /// <summary>The node keeps rejecting the revision, for example because the bind source is gone.</summary>
    private bool IsRejectedOn(NodeId node, ServiceTask task) => task.Restart?.Failures >= GroupNodes.FailureThreshold
        && state.Task(task.Restart.Replaces) is { Status.State: TaskState.Rejected } previous
        && previous.NodeId == node && previous.Revision == task.Revision;
}
