using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Finds the nodes that a task requires or prefers because of its local data, for one scheduling cycle.
/// A <see cref="Volume"/> is one node's copy of a named volume. A slot is a replica, such as <c>db.1</c>. A
/// <see cref="HostPathPin"/> is a node affinity that keeps a service with the files of its bind mounts.</summary>
internal sealed class VolumeLocator(StateSnapshot state, DateTimeOffset now)
{
    private readonly VolumeChangeSet _changeSet = new(state, now); // the stored copies, plus those of this cycle
    private readonly PendingReports _reports = new(state, now); // nodes yet to report after a cluster restore
    private readonly UntrackedSharing _untracked = new(state);
    private readonly Dictionary<ServiceId, Dictionary<int, ServiceTask>> _lastTasks = [];
    private bool? _isAnyDumpLoading;

    private bool ClusterStoresVolumes => state.Format >= Formats.Volumes; // false while a manager runs an old version

    private VolumeCopyFinder Finder => field ??= new(state, _changeSet);

    private VolumeBinder Binder => field ??= new(state, _changeSet, Finder);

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

    private ILookup<ServiceId, NodeId> NodesOfStrandedDependents => field ??= StrandedDependents.NodesBySource(state);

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

    /// <summary>Requires the nodes that have the task's data, or only prefers them if the failover policy is Always.
    /// A task that has no data yet, or may abandon it, prefers the nodes of the volume's other users.</summary>
    private DataLocation LocateMounts(ServiceTask task, ServiceSpec spec)
    {
        var (policy, isRebalanced) = (VolumeFailover.Of(state, task.ServiceId), IsRebalanced(task));
        var required = ImmutableArray.CreateBuilder<VolumeLocation>();
        var (dataNodes, fallbackNodes) = (new List<NodeId>(), new List<NodeId>());
        foreach (var mount in VolumeMounts.Of(state, task))
        {
            var location = ClusterStoresVolumes ? Finder.Locate(task, mount, policy) : LocationFromHistory(task, mount);
            if (location.Nodes.IsEmpty || location.Nodes.All(node => MayAbandonDataOn(node.Id)))
                fallbackNodes.AddRange(Finder.NodesOfOtherUsers(task, mount, policy));
            else if (policy == FailoverPolicy.Always)
                dataNodes.AddRange(location.Nodes.Select(node => node.Id));
            else
                required.Add(location);
        }
        if (policy != FailoverPolicy.Always && BindMountPinOf(spec) is { } pin && IsRequired(pin))
        {
            var path = new PathLocation(state, spec, pin);
            required.Add(new VolumeLocation(path.Source, [(pin.NodeId, path.Hostname)]) { Path = path });
        }
        if (HasStatefulDependent(task.ServiceId) && NodesOfStrandedDependents.Contains(task.ServiceId))
            return new(required.ToImmutable(), [.. NodesOfStrandedDependents[task.ServiceId]]);
        return new(required.ToImmutable(), isRebalanced ? [] : PreferredNodes(task, spec, dataNodes, fallbackNodes));

        bool IsRequired(HostPathPin pin) =>
            policy == FailoverPolicy.Never ? !IsWrongGuess(pin, spec) : !MayAbandonDataOn(pin.NodeId);

        bool MayAbandonDataOn(NodeId id) =>
            policy != FailoverPolicy.Never && (isRebalanced || IsUnusable(id, task, spec));
    }

    /// <summary>A cluster with an older manager stores no volumes, so only the task history shows the node.</summary>
    private VolumeLocation LocationFromHistory(ServiceTask task, VolumeMount mount) =>
        VolumeMounts.IsLocal(mount.Mount) && LastTaskOf(task) is { } last && state.Node(last.NodeId!.Value) is { } node
            ? new VolumeLocation(mount.Name, [(node.Id, node.Description.Hostname)])
            : new VolumeLocation(mount.Name, []);

    /// <summary>The service's pin, reduced to the paths that this spec mounts; null if it mounts none.</summary>
    private HostPathPin? BindMountPinOf(ServiceSpec spec) => HostPathPins.Of(state, spec);

    /// <summary>A pin is only a guess until a task has run on its node, or a user has chosen the node. The guess is
    /// wrong if the node fails the placement constraints.</summary>
    private bool IsWrongGuess(HostPathPin pin, ServiceSpec spec) =>
        !pin.IsConfirmed && state.Node(pin.NodeId) is { } node && !NodeEligibility.Allows(node, spec);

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
        // A pin without paths belongs to a service that shares volumes or a network stack with a pinned service.
        preferred.AddRange(HostPathPins.StoredFor(state, spec) is { Paths.IsEmpty: true } pin
            ? [pin.NodeId]
            : NodesOfPinnedDependents[task.ServiceId]);
        // A host directory on the last node may hold data, which matters more than the other users' present node.
        var mayReturnToData = LastTaskOf(task) is { } last && LocalData.Has(state, last)
            && !IsUnusable(last.NodeId!.Value, task, spec);
        if (preferred.Count == 0 && !mayReturnToData)
            preferred.AddRange(_untracked.NodesOfOtherUsers(task));
        if (preferred.Count > 0 || LastNodeOf(task) is not { } lastNode || !Dependencies.Of(spec).IsEmpty)
            return;
        if (spec.Template.AllMounts().Any(VolumeMounts.MayContainUntrackedData) || HasStatefulDependent(task.ServiceId))
            preferred.Add(lastNode);
    }

    /// <summary>The node is removed, excluded by constraints, down, or drained without keeping this task.</summary>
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

        static DataLocation Blocked(string volume, string? why) =>
            new(Required: [new VolumeLocation(volume, Nodes: []) { LockReason = why }], Preferred: []);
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

    /// <summary>Whether the slot has never run, and mounts a local volume that has no copy yet.</summary>
    public bool HasNewVolume(ServiceTask task) => ClusterStoresVolumes && LastTaskOf(task) is null
        && VolumeMounts.Of(state, task).Any(
            mount => VolumeMounts.IsLocal(mount.Mount) && _changeSet.CopiesOf(mount.Name).Count == 0);

    /// <summary>Records that the task's data is on the node. Store the result together with the placement.</summary>
    public ImmutableArray<Volume> Bind(ServiceTask task, Node node)
    {
        _untracked.Place(task, node.Id);
        return ClusterStoresVolumes
            ? [.. VolumeMounts.Of(state, task).Select(mount => Binder.Bind(task, mount, node)).OfType<Volume>()]
            : [];
    }

    private string ServiceNameOf(ServiceTask task) => HostPathPins.KeyOf(state.SpecOf(task));

    private static bool IsGlobal(ServiceTask task) => task.PinnedNode is not null; // unrelated to HostPathPin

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
