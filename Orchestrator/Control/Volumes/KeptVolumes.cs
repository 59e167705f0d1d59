using Orchestrator.Control.Backups;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The volumes without a name that the managers keep for replicas. Such a volume gets a <see cref="Volume"/>
/// record with an owner: see <see cref="ImageVolumeReports"/>. The replica's later tasks mount it like a named volume,
/// although no spec lists it. Pure.</summary>
public static class KeptVolumes
{
    /// <summary>Whether any volume of the task may be kept.</summary>
    public static bool ApplyTo(StateSnapshot state, ServiceTask task) =>
        EffectiveValues.AllOf(state, task) is var data && !StartsFresh(state, state.SpecOf(task))
        && data.Mounts.Append(data.OfUnnamed("", "")).Any(values => values is { Source: "", Backing: Backing.Managed });

    /// <summary>Whether the service's image volumes are kept, unless a path has values of its own.</summary>
    public static bool ApplyTo(StateSnapshot state, Service service) =>
        state.DataOf(service).OfUnnamed("", "").Backing == Backing.Managed && !StartsFresh(state, service.Spec);

    /// <summary>Whether a task of the spec may mount anything, including a kept volume.</summary>
    public static bool HasMounts(this StateSnapshot state, ServiceSpec spec) =>
        spec.Template.HasMounts() || FeatureIndex.ImageVolumesOf(state, spec).Any();

    /// <summary>The active copies that the replicas mount, by the values of the stored service.</summary>
    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceSpec spec, int? slot = null) =>
        FeatureIndex.ImageVolumesOf(state, spec, slot).Where(copy => Keeps(state, spec, copy.Owner!));

    /// <summary>For a spec that is not stored yet.</summary>
    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceSpec spec, Func<DataValues> data) =>
        FeatureIndex.ImageVolumesOf(state, spec).Where(copy => Keeps(state, spec, data(), copy.Owner!));

    /// <summary>For a task with a node, only the copies on that node.</summary>
    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceTask task) => state.Volumes.IsEmpty
        ? []
        : FeatureIndex.ImageVolumesOf(state, state.SpecOf(task), task.Slot).Where(copy =>
            (task.NodeId ?? task.PinnedNode ?? copy.NodeId) == copy.NodeId && Keeps(state, task, copy.Owner!));

    /// <summary>Whether the task's volume at the owner's path is one to keep.</summary>
    public static bool Keeps(StateSnapshot state, ServiceTask task, ImageVolumeOwner owner) =>
        Keeps(state, WithCurrentLabels(state.SpecOf(task), state.AllNamespaces.Service(task.ServiceId)),
            state.DataOf(task), owner);

    public static bool Keeps(StateSnapshot state, ServiceSpec spec, ImageVolumeOwner owner)
    {
        var service = state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name);
        return Keeps(state, WithCurrentLabels(spec, service), service is null ? new() : state.DataOf(service), owner);
    }

    public static VolumeMount MountOf(Volume copy) =>
        new(copy.Name, new() { Type = MountType.Volume, Source = copy.DisplayName, Target = copy.Owner!.Path })
        {
            Owner = copy.Owner,
        };

    /// <summary>The mount replaces a stated volume without a name.</summary>
    public static TaskTemplate AddMount(TaskTemplate template, ImageVolumeOwner owner, Mount mount)
    {
        var target = ContainerOf(template, owner);
        return template.MapContainers(item => ReferenceEquals(item, target)
            ? item with { Mounts = [.. item.Mounts.Where(own => own != ImageVolumes.MountAt(item, owner.Path)), mount] }
            : item);
    }

    /// <summary>A mount that was added above the path is meant to have the data, unless the image still declares a
    /// volume at exactly that path.</summary>
    public static bool NeedsDeclaration(TaskTemplate template, ImageVolumeOwner owner) =>
        owner.MountAbove is not null && ContainerOf(template, owner) is { } container
        && ImageVolumes.MountAbove(container, owner.Path) is { Length: > 0 } above && above != owner.MountAbove
        && ImageVolumes.MountAt(container, owner.Path) is null;

    /// <summary>The task's next status may still add a kept volume.</summary>
    public static bool MayYetKeep(StateSnapshot state, ServiceTask task) => task.Status.Volumes
        .Any(volume => !volume.IsWritten && Keeps(state, task, volume.OwnerIn(state.SpecOf(task).Name, task.Slot)));

    /// <summary>Decides whether the replica waits for a lost copy. It does, unless a label says otherwise, or it is a
    /// Redis whose volume has neither a stated backing nor a backup policy of its own.</summary>
    public static MountValues OnLoss(StateSnapshot state, Service service, Volume copy)
    {
        var values = EffectiveValues.OfUnnamed(state, service, copy.Owner!.Container, copy.Owner.Path);
        if (values.LossRow is MountRow.Stated or MountRow.Cluster)
            return values;
        var isRedis = values.LossRow == MountRow.Redis || (copy.Owner.Container.Length == 0
            && state.TasksOf(service.Id).Values.Where(VolumeMounts.HasRun).MaxBy(task => task.Meta.CreatedAt)
                is { Status.Claim.Server: DatabaseKind.Redis });
        return isRedis && values.BackingRow != MountRow.Stated && !HasOwnPolicy(state, copy.Name)
            ? values.With(FailoverPolicy.NodeLost, MountRow.Redis)
            : values.With(FailoverPolicy.Never, MountRow.Default);
    }

    /// <summary>Whether it is a kept copy without which its replica may continue.</summary>
    public static bool IsCache(StateSnapshot state, Volume copy) => copy.Owner is not null
        && ServiceOf(state, copy) is { } service
        && OnLoss(state, service, copy) is { OnLoss: not FailoverPolicy.Never, LossRow: not MountRow.Cluster };

    /// <summary>Whether the replica may start on another node without the copy, instead of waiting for it.</summary>
    public static bool MayLeaveBehind(StateSnapshot state, Service service, Volume copy) =>
        OnLoss(state, service, copy) switch
        {
            { OnLoss: FailoverPolicy.Never } => IsNodeLost(state, copy)
                && OtherDataOf(state, service, copy) is [_, ..] nodes
                && !nodes.Contains(copy.NodeId), // a user has restored or reset the other volumes
            { OnLoss: FailoverPolicy.Always } or { LossRow: MountRow.Cluster } => true,
            // A task that shares another's network or volumes has to follow that task.
            _ => IsNodeLost(state, copy) || !Dependencies.Of(service.Spec).IsEmpty,
        };

    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    internal static bool HasOwnPolicy(StateSnapshot state, string name) => new BackupCatalog(state.AllNamespaces)
        .StatedPolicyOf(EngineNames.NamespaceOf(name), EngineNames.DisplayName(name)) is not null;

    /// <summary>False for a database, and if the user has chosen to keep the files of any image.</summary>
    public static bool ShouldMatchImage(ServiceSpec spec, ImageVolumeOwner owner) => !owner.IsDatabase
        && StatedValues.Apply(spec, new() { Target = owner.Path }).BackingRow != MountRow.Stated;

    /// <returns>a copy that has files of the updated image, and would hide those of the earlier one; or null</returns>
    internal static Volume? BlockerOfRollback(StateSnapshot state, Service service) =>
        service.UpdateStatus?.From is { } from && state.Revision(service.Id, from) is { } before
            ? Of(state, before.Spec).FirstOrDefault(copy => copy.Owner is { HasImageFiles: true } owner
                && ShouldMatchImage(service.Spec, owner) && owner.Image != ImageOf(before.Spec, owner)
                && owner.Image == ImageOf(service.Spec, owner))
            : null;

    public static string? ImageOf(ServiceSpec spec, ImageVolumeOwner owner) => ContainerOf(spec.Template, owner)?.Image;

    /// <summary>Whether the copy must move, because its replica can no longer run on its node, but can elsewhere. A
    /// replica that other data ties to the node waits there instead.</summary>
    public static bool MustMove(StateSnapshot state, Volume copy, bool assumesDrain = false)
    {
        if (copy is not { Owner: { Slot: > 0 } owner } || state.Node(copy.NodeId) is not { IsDown: false } node
            || KeeperOf(state, copy) is not { } service)
            return false;
        var isDrained = assumesDrain || node.Spec.Availability == Availability.Drain;
        var awaitsPausedNode = node.Spec.Availability == Availability.Pause && TasksOfReplica().Any(state.IsUnscheduled)
            && copy.Lock?.Table != Table.BackupRuns; // a task returns to a paused node after a backup or restore
        var otherData = OtherDataOf(state, service, copy);
        var mayStay = !isDrained && !awaitsPausedNode && otherData.Count == 0
            && NodeEligibility.Allows(node, service.Spec);
        if (mayStay || otherData.Contains(node.Id))
            return false;
        return !MayLeaveBehind(state, service, copy) && TasksOfReplica().Any()
            && state.Nodes.Values.Any(other => other.Id != node.Id && other.IsSchedulable
                && NodeEligibility.Allows(other, service.Spec));

        IEnumerable<ServiceTask> TasksOfReplica() =>
            state.ActiveTasksOf(service.Id).Where(task => task.Slot == owner.Slot);
    }

    /// <summary>The replica has continued without this copy, and no user has requested that.</summary>
    public static bool WasLeftBehind(Volume copy) =>
        copy is { Owner: not null, IsStale: true, IsIncomplete: false, RemovalId: "", Warning.Length: > 0 };

    /// <summary>A restored state does not show why a copy became stale. If it has other data than the active copies,
    /// the user must learn of it.</summary>
    /// <param name="others">the other copies of the volume</param>
    internal static Volume Recovered(Volume stale, IEnumerable<Volume> others) =>
        stale is { Owner: { } owner, IsIncomplete: false }
        && !others.Any(other => other.IsActive && other.LineageId == stale.LineageId)
            ? stale with
            {
                Warning = $"a task of {owner.Service} has written to {owner.Path}, and the managers have learned of "
                    + $"that only later. The data is kept in volume {stale.DisplayName} on node {stale.Hostname}",
            }
            : stale;

    /// <returns>the service whose next task mounts the copy without stating it; null if there is none</returns>
    public static Service? KeeperOf(StateSnapshot state, Volume copy) =>
        copy.Owner is { } owner && ServiceOf(state, copy) is { } service
        && Of(state, service.Spec, owner.Slot).Any(other => other.Key == copy.Key) ? service : null;

    /// <returns>null if the service was removed</returns>
    public static Service? ServiceOf(StateSnapshot state, Volume copy) =>
        state.AllNamespaces.In(copy.Namespace).ServiceNamed(copy.Owner!.Service);

    /// <summary>The nodes to which named volumes and bind mounts tie the copy's replica.</summary>
    public static List<NodeId> OtherDataOf(StateSnapshot state, Service service, Volume copy)
    {
        var (slot, replica) = (copy.Owner!.Slot, $"{service.Spec.Name}.{copy.Owner.Slot}");
        var volumes = VolumeMounts.Of(service.Spec, service.Id, slot).SelectMany(use => state.CopiesOf(use.Name))
            .Where(other => other.IsBound || other.Slots.Contains(replica));
        return [.. volumes.Concat(PathCopies.Of(state, service.Spec, slot)).Select(other => other.NodeId)];
    }

    private static bool IsNodeLost(StateSnapshot state, Volume copy) =>
        state.Node(copy.NodeId) is not { IsDown: false } node
        || node.Description.EngineLabels.ContainsKey(LabelNames.EngineDown);

    /// <summary>A stated volume without a name is disposable, unless it has a database's data directory.</summary>
    private static bool Keeps(StateSnapshot state, ServiceSpec spec, DataValues data, ImageVolumeOwner owner)
    {
        if (ContainerOf(spec.Template, owner) is not { } container || StartsFresh(state, spec))
            return false;
        var values = StatedValues.Apply(spec, data.OfUnnamed(owner.Container, owner.Path));
        if (ImageVolumes.MountAt(container, owner.Path) is not { } stated)
            return values.Backing == Backing.Managed;
        return ImageVolumes.IsUnnamed(stated) && state.AllowsNewFields() && (values.BackingRow == MountRow.Stated
            ? values.Backing == Backing.Managed
            : owner.HasServerData && data.OfUnnamed(owner.Container, "").Backing == Backing.Managed);
    }

    /// <summary>Jobs and migrations start with new volumes in each run.</summary>
    private static bool StartsFresh(StateSnapshot state, ServiceSpec spec) => spec.Mode.IsJob
        || (state.AllNamespaces.In(spec.Namespace) is var scoped && scoped.ServiceNamed(spec.Name) is { } service
            && OneShots.IsMigration(scoped, service));

    /// <summary>A change of labels replaces no task, so a task's own revision may lack a stated value.</summary>
    private static ServiceSpec WithCurrentLabels(ServiceSpec spec, Service? service) =>
        service is null || ReferenceEquals(spec, service.Spec) ? spec : spec with { Labels = service.Spec.Labels };

    /// <returns>null if the template lacks that sidecar</returns>
    public static ContainerSpec? ContainerOf(TaskTemplate template, ImageVolumeOwner owner) =>
        owner.Container.Length == 0 ? template.Container : template.PodContainer(owner.Container)?.Container;
}
