using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>The image volumes that the managers keep for replicas. Once a task has written to the anonymous volume at
/// a <c>VOLUME</c> path of its image, that volume gets a <see cref="Volume"/> record with an owner. The replica's later
/// tasks mount it like a named volume, although no spec lists it. Pure.</summary>
public static class KeptVolumes
{
    /// <summary>Jobs and migrations start with new volumes in each run.</summary>
    public static bool ApplyTo(StateSnapshot state, ServiceSpec spec)
    {
        var scoped = state.AllNamespaces.In(spec.Namespace);
        // A change of labels replaces no task, so a task's own revision may lack the label.
        var service = scoped.ServiceNamed(spec.Name);
        return !spec.Mode.IsJob && DataDefaults.ApplyTo(service?.Spec ?? spec)
            && (service is null || !OneShots.IsMigration(scoped, service));
    }

    /// <summary>Whether a task of the spec may mount anything, including a kept volume.</summary>
    public static bool HasMounts(this StateSnapshot state, ServiceSpec spec) =>
        spec.Template.HasMounts() || Of(state, spec).Any();

    /// <summary>The active copies of all replicas, without those whose path the spec mounts itself.</summary>
    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceSpec spec) =>
        Mounted(state, spec, FeatureIndex.ImageVolumesOf(state, spec));

    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceSpec spec, int slot) =>
        Mounted(state, spec, FeatureIndex.ImageVolumesOf(state, spec, slot));

    /// <summary>For a task with a node, only the copies on that node.</summary>
    public static IEnumerable<Volume> Of(StateSnapshot state, ServiceTask task) => state.Volumes.IsEmpty
        ? []
        : Of(state, state.SpecOf(task), task.Slot)
            .Where(copy => (task.NodeId ?? task.PinnedNode ?? copy.NodeId) == copy.NodeId);

    public static VolumeMount MountOf(Volume copy) =>
        new(copy.Name, new() { Type = MountType.Volume, Source = copy.DisplayName, Target = copy.Owner!.Path })
        {
            Owner = copy.Owner,
        };

    public static TaskTemplate AddMount(TaskTemplate template, ImageVolumeOwner owner, Mount mount)
    {
        var target = ContainerOf(template, owner);
        return template.MapContainers(
            item => ReferenceEquals(item, target) ? item with { Mounts = item.Mounts.Add(mount) } : item);
    }

    /// <summary>The task's next status may still show that it has written to an image volume.</summary>
    public static bool MayYetKeep(StateSnapshot state, ServiceTask task) =>
        task.Status.Volumes.Any(volume => !volume.IsWritten) && ApplyTo(state, state.SpecOf(task));

    /// <summary>Whether the replica may start on another node without the copy, instead of waiting for it.</summary>
    public static bool MayLeaveBehind(StateSnapshot state, Service service, Volume copy)
    {
        if (VolumeFailover.Of(state, service.Id) != FailoverPolicy.Never)
            return true;
        var isStated = ServiceOptions.VolumeFailover.IsSet(service.Spec);
        if (isStated || copy.Owner!.IsDatabase)
            return IsNodeLost(state, copy) && OtherDataOf(state, service, copy) is [_, ..] nodes
                && !nodes.Contains(copy.NodeId); // a user has restored or reset the other volumes
        // A task that shares another's network or volumes has to follow that task.
        return IsNodeLost(state, copy) || !Dependencies.Of(service.Spec).IsEmpty;
    }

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
        var replica = $"{service.Spec.Name}.{copy.Owner!.Slot}";
        List<NodeId> nodes =
        [
            .. VolumeMounts.Of(service.Spec, service.Id, copy.Owner.Slot).SelectMany(use => state.CopiesOf(use.Name))
                .Where(other => other.IsBound || other.Slots.Contains(replica)).Select(other => other.NodeId),
        ];
        nodes.AddRange(PathCopies.Of(state, service.Spec, copy.Owner.Slot).Select(path => path.NodeId));
        return nodes;
    }

    private static bool IsNodeLost(StateSnapshot state, Volume copy) =>
        state.Node(copy.NodeId) is not { IsDown: false } node
        || node.Description.EngineLabels.ContainsKey(LabelNames.EngineDown);

    private static IEnumerable<Volume> Mounted(StateSnapshot state, ServiceSpec spec, IEnumerable<Volume> copies) =>
        copies.Any() && ApplyTo(state, spec) ? copies.Where(copy => IsUncovered(spec.Template, copy.Owner!)) : [];

    public static bool IsUncovered(TaskTemplate template, ImageVolumeOwner owner) =>
        ContainerOf(template, owner)?.Mounts.All(mount => MountSources.Normalize(mount.Target) != owner.Path) == true;

    /// <returns>null if the template lacks that sidecar</returns>
    public static ContainerSpec? ContainerOf(TaskTemplate template, ImageVolumeOwner owner) =>
        owner.Container.Length == 0 ? template.Container : template.PodContainer(owner.Container)?.Container;
}
