using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// What a change means for tasks that wait: in a full cluster they wait for long, looking for a place for them costs,
/// and most changes cannot help them. Pure.
/// </summary>
internal static class SchedulingEvents
{
    public static WakeEvents Of(ChangedKey key, StateSnapshot now, StateSnapshot before) => key.Table switch
    {
        Table.Nodes => OfNode(now.Nodes.GetValueOrDefault(key.Key), before.Nodes.GetValueOrDefault(key.Key)),
        Table.Tasks => OfTask(now.Tasks.GetValueOrDefault(key.Key), before.Tasks.GetValueOrDefault(key.Key)),
        Table.Services =>
            OfService(now.Services.GetValueOrDefault(key.Key), before.Services.GetValueOrDefault(key.Key)),
        Table.Clusters => OfCluster(now.Cluster, before.Cluster),
        // An address is free again, as after a task.
        Table.Containers => now.Containers.ContainsKey(key.Key) ? WakeEvents.None : WakeEvents.TaskEnds,
        Table.Standalones => WakeEvents.TaskEnds | WakeEvents.TaskPlaced,
        Table.GatewaySettings => WakeEvents.TaskEnds,
        Table.Volumes or Table.Placements => WakeEvents.Volumes,
        Table.Namespaces => QueueSettings.AreEqual(QueueOf(key, now), QueueOf(key, before))
            ? WakeEvents.None
            : WakeEvents.All,
        Table.Networks => now.Networks.GetValueOrDefault(key.Key) is { ExtraSubnets.IsEmpty: false }
            ? WakeEvents.TaskEnds
            : WakeEvents.None,
        _ => WakeEvents.None,
    };

    public static bool StartsWaiting(ServiceTask? task, ServiceTask? old) => Waits(task) && !Waits(old);

    /// <summary>
    /// What its tasks are called, others may want to be near to; what matters less than it did may be pushed out.
    /// </summary>
    private static WakeEvents OfService(Service? service, Service? old)
    {
        var happened = GivesBack(old, service) ? WakeEvents.TaskEnds : WakeEvents.None;
        if (!AreOtherwise(service, old))
            return happened;
        return LevelOf(service) == LevelOf(old) ? happened | WakeEvents.TaskPlaced : WakeEvents.All;
    }

    /// <summary>An address or a port of every node that was the service's own.</summary>
    private static bool GivesBack(Service? old, Service? service) => old is not null
        && (old.VirtualAddresses.Except(service?.VirtualAddresses ?? []).Any()
            || old.PrimaryAddresses.Except(service?.PrimaryAddresses ?? []).Any()
            || (GatewayOptions.Domains.IsSet(old.Spec)
                && (service is null || !GatewayOptions.Domains.IsSet(service.Spec)))
            || old.IngressPorts.Except(service?.IngressPorts ?? []).Any());

    private static int LevelOf(Service? service) => service is null ? 0 : Priority.Of(service.Spec).Level;

    /// <summary>A service is new, gone, or has another name or other labels, as priority is one.</summary>
    public static bool IsLabelledOtherwise(ChangedKey key, StateSnapshot now, StateSnapshot before) =>
        key.Table == Table.Services
        && AreOtherwise(now.Services.GetValueOrDefault(key.Key), before.Services.GetValueOrDefault(key.Key));

    private static bool AreOtherwise(Service? service, Service? old) =>
        service is null || old is null || service.Spec.Name != old.Spec.Name
        || !service.Spec.Labels.SequenceEqual(old.Spec.Labels)
        || !service.Spec.Template.Container.Labels.SequenceEqual(old.Spec.Template.Container.Labels);

    public static WakeEvents OfTask(ServiceTask? task, ServiceTask? old)
    {
        var happened = WakeEvents.None;
        // It may have got its node and ended since the state before.
        if (!Holds(task) && (Holds(old) || (Waits(old) && task is not { NodeId: null })))
            happened |= WakeEvents.TaskEnds;
        // Others may wait until it has a node; also when it gives up waiting for one, they are looked at again.
        if ((task?.NodeId is not null && task.NodeId != old?.NodeId) || (Waits(old) && !Waits(task)))
            happened |= WakeEvents.TaskPlaced;
        // A task that shares this one is not placed while it is suspended.
        if (old?.Suspension is not null && task?.Suspension is null)
            happened |= WakeEvents.TaskPlaced;
        if (task is not null && old is not null && (task.Nomination != old.Nomination || task.Eviction != old.Eviction
            || ReservationTable.IsLeaving(task) != ReservationTable.IsLeaving(old)))
            happened |= WakeEvents.Queues;
        return happened;
    }

    private static QueueSettings? QueueOf(ChangedKey key, StateSnapshot state) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(key.Key)?.Queue;

    private static bool Holds(ServiceTask? task) => task is not null && TaskTable.HoldsNode(task);

    private static bool Waits(ServiceTask? task) => task is not null && TaskTable.IsUnplaced(task);

    private static WakeEvents OfNode(Node? node, Node? old)
    {
        if (node is null)
            return WakeEvents.NodeNetworks | WakeEvents.Volumes | WakeEvents.Queues; // its tasks end separately
        if (old is null || (node.TakesTasks && !old.TakesTasks))
            return WakeEvents.All;
        var (says, said) = (node.Description, old.Description);
        if (says.Abilities != said.Abilities)
            return WakeEvents.All; // upgraded: it came back as another one
        var happened = WakeEvents.None;
        if (!Same(says.Resources, said.Resources) || !Same(says.Reserved, said.Reserved))
            happened |= WakeEvents.Capacity;
        if (node.TakesTasks != old.TakesTasks || QueueShares.IsCounted(node) != QueueShares.IsCounted(old))
            happened |= WakeEvents.Queues;
        if (IsCalledOtherwise(node, old))
            happened |= WakeEvents.NodeLabels;
        if (!says.Images.SequenceEqual(said.Images) || !says.Plugins.SequenceEqual(said.Plugins))
            happened |= WakeEvents.NodeContent;
        if (says.Networking != said.Networking || node.Number != old.Number
            || node.IsDown != old.IsDown)
            happened |= WakeEvents.NodeNetworks;
        if (node.Status.State != old.Status.State || node.Spec.Availability != old.Spec.Availability
            || says.Volumes?.IsFromBackup != said.Volumes?.IsFromBackup
            || !(says.Volumes?.Volumes ?? []).SequenceEqual(said.Volumes?.Volumes ?? []))
            happened |= WakeEvents.Volumes;
        return happened;
    }

    /// <summary>The same node, but constraints may hold there now that did not, or the other way round.</summary>
    public static bool MayFitOtherwise(Node node, Node old) =>
        IsCalledOtherwise(node, old) || node.TakesTasks != old.TakesTasks;

    private static bool Same(NodeResources one, NodeResources other) =>
        one.NanoCpus == other.NanoCpus && one.MemoryBytes == other.MemoryBytes
        && one.Generic.SequenceEqual(other.Generic);

    /// <summary>Anything that an expression can name.</summary>
    private static bool IsCalledOtherwise(Node node, Node old) =>
        node.Spec.Role != old.Spec.Role || node.Status.Address != old.Status.Address
        || node.Description.Hostname != old.Description.Hostname
        || node.Description.Platform != old.Description.Platform
        || !node.Spec.Labels.SequenceEqual(old.Spec.Labels)
        || !node.Description.EngineLabels.SequenceEqual(old.Description.EngineLabels);

    /// <summary>Tokens and the like are in that row too.</summary>
    private static WakeEvents OfCluster(Cluster? cluster, Cluster? old) =>
        WakeEvents.Volumes | (cluster?.Spec.Overcommit == old?.Spec.Overcommit ? WakeEvents.None : WakeEvents.Capacity);
}
