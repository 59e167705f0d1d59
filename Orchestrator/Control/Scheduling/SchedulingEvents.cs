using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling.Preemption;

namespace Orchestrator.Control.Scheduling;

/// <summary>Decides which state changes make the scheduler retry pending tasks, like kube-scheduler's queueing hints.
/// Retries are expensive, and most changes cannot help. Pure.</summary>
internal static class SchedulingEvents
{
    public static RequeueEvents Of(ChangedKey key, StateSnapshot now, StateSnapshot before) => key.Table switch
    {
        Table.Nodes => OfNode(now.Nodes.GetValueOrDefault(key.Key), before.Nodes.GetValueOrDefault(key.Key)),
        Table.Tasks => OfTask(now.Tasks.GetValueOrDefault(key.Key), before.Tasks.GetValueOrDefault(key.Key)),
        Table.Services =>
            OfService(now.Services.GetValueOrDefault(key.Key), before.Services.GetValueOrDefault(key.Key)),
        Table.Clusters => OfCluster(now.Cluster, before.Cluster),
        // A container that was attached to a cluster network releases its address when it is removed.
        Table.Containers => now.Containers.ContainsKey(key.Key) ? RequeueEvents.None : RequeueEvents.TaskEnds,
        Table.Standalones => RequeueEvents.TaskEnds | RequeueEvents.TaskPlaced, // containers of "docker run"
        Table.GatewaySettings => RequeueEvents.TaskEnds, // the gateway may have released a port
        Table.Volumes or Table.Placements => RequeueEvents.Volumes, // a placement records a replica's last node
        Table.Namespaces => QueueSettings.AreEqual(QueueOf(key, now), QueueOf(key, before))
            ? RequeueEvents.None
            : RequeueEvents.All,
        Table.Networks => now.Networks.GetValueOrDefault(key.Key) is { ExtraSubnets.IsEmpty: false }
            ? RequeueEvents.TaskEnds // an added subnet has free addresses
            : RequeueEvents.None,
        _ => RequeueEvents.None,
    };

    public static bool StartsWaiting(ServiceTask? task, ServiceTask? old) => IsPending(task) && !IsPending(old);

    /// <summary>A new name or label may satisfy a task's affinity. A changed priority may allow preemption.</summary>
    private static RequeueEvents OfService(Service? service, Service? old)
    {
        var events = ReleasesAddressOrPort(service, old) ? RequeueEvents.TaskEnds : RequeueEvents.None;
        if (!LabelsDiffer(service, old))
            return events;
        return PriorityOf(service) == PriorityOf(old) ? events | RequeueEvents.TaskPlaced : RequeueEvents.All;
    }

    private static bool ReleasesAddressOrPort(Service? service, Service? old) => old is not null
        && (old.VirtualAddresses.Except(service?.VirtualAddresses ?? []).Any()
            || old.PrimaryAddresses.Except(service?.PrimaryAddresses ?? []).Any() // VIPs of a database's primary
            || (GatewayOptions.Domains.IsSet(old.Spec)
                && (service is null || !GatewayOptions.Domains.IsSet(service.Spec)))
            || old.IngressPorts.Except(service?.IngressPorts ?? []).Any());

    private static int PriorityOf(Service? service) => service is null ? 0 : Priority.Of(service.Spec).Level;

    /// <summary>Whether a service was created, removed, renamed or relabelled. Priority is a label too.</summary>
    public static bool IsRelabelled(ChangedKey key, StateSnapshot now, StateSnapshot before) =>
        key.Table == Table.Services
        && LabelsDiffer(now.Services.GetValueOrDefault(key.Key), before.Services.GetValueOrDefault(key.Key));

    private static bool LabelsDiffer(Service? service, Service? old) =>
        service is null || old is null || service.Spec.Name != old.Spec.Name
        || !service.Spec.Labels.SequenceEqual(old.Spec.Labels)
        || !service.Spec.Template.Container.Labels.SequenceEqual(old.Spec.Template.Container.Labels);

    public static RequeueEvents OfTask(ServiceTask? task, ServiceTask? old)
    {
        var events = RequeueEvents.None;
        // The task may have been both assigned and finished since the previous snapshot.
        var mayHaveHeldResources = HoldsResources(old) || (IsPending(old) && (task is null || task.NodeId is not null));
        if (mayHaveHeldResources && !HoldsResources(task))
            events |= RequeueEvents.TaskEnds;
        // Dependent tasks wait while this one is pending. Those that use its network or volumes also wait while it is
        // suspended, as for a backup.
        var wasAssigned = task?.NodeId is not null && task.NodeId != old?.NodeId;
        var wasResumed = old?.Suspension is not null && task?.Suspension is null;
        if (wasAssigned || wasResumed || (IsPending(old) && !IsPending(task)))
            events |= RequeueEvents.TaskPlaced;
        return ChangesQueueShare(task, old) ? events | RequeueEvents.Queues : events;
    }

    /// <summary>A fair-share queue's share changes when its task is nominated for a node, evicted or stopped.</summary>
    private static bool ChangesQueueShare(ServiceTask? task, ServiceTask? old) => task is not null && old is not null
        && (task.Nomination != old.Nomination || task.Eviction != old.Eviction
            || ReservationTable.IsStopping(task) != ReservationTable.IsStopping(old));

    private static QueueSettings? QueueOf(ChangedKey key, StateSnapshot state) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(key.Key)?.Queue;

    private static bool HoldsResources(ServiceTask? task) => task is not null && TaskTable.OccupiesNode(task);

    private static bool IsPending(ServiceTask? task) => task is not null && TaskTable.IsUnscheduled(task);

    private static RequeueEvents OfNode(Node? node, Node? old)
    {
        if (node is null) // the node's tasks end in separate changes
            return RequeueEvents.NodeNetworks | RequeueEvents.Volumes | RequeueEvents.Queues;
        // A node with a full disk is available but not schedulable, and still restarts its own tasks.
        if (old is null || (node.IsAvailable && !old.IsAvailable) || (node.IsSchedulable && !old.IsSchedulable))
            return RequeueEvents.All;
        var (current, previous) = (node.Description, old.Description);
        if (current.Capabilities != previous.Capabilities)
            return RequeueEvents.All; // the host allows or provides something else
        if (node is { IsReady: true, IsOutdated: true } && !old.IsReady)
            return RequeueEvents.All; // pending tasks get the node's version as their reason
        var events = RequeueEvents.None;
        if (!AreEqual(current.Resources, previous.Resources) || !AreEqual(current.Reserved, previous.Reserved))
            events |= RequeueEvents.Capacity;
        if (node.IsSchedulable != old.IsSchedulable || QueueShares.AddsCapacity(node) != QueueShares.AddsCapacity(old))
            events |= RequeueEvents.Queues; // the capacity that the fair-share queues divide has changed
        if (AttributesDiffer(node, old))
            events |= RequeueEvents.NodeLabels;
        if (!current.Images.SequenceEqual(previous.Images) || !current.Plugins.SequenceEqual(previous.Plugins))
            events |= RequeueEvents.NodeContent;
        if (current.Networking != previous.Networking || node.Number != old.Number || node.IsDown != old.IsDown)
            events |= RequeueEvents.NodeNetworks;
        return VolumeAvailabilityDiffers(node, old) ? events | RequeueEvents.Volumes : events;
    }

    private static bool VolumeAvailabilityDiffers(Node node, Node old) =>
        node.Status.State != old.Status.State || node.Spec.Availability != old.Spec.Availability
        || node.Description.Volumes?.IsFromBackup != old.Description.Volumes?.IsFromBackup
        || !(node.Description.Volumes?.Volumes ?? []).SequenceEqual(old.Description.Volumes?.Volumes ?? []);

    /// <summary>A full disk is among the attributes, as an engine label.</summary>
    public static bool AffectsEligibility(Node node, Node old) =>
        AttributesDiffer(node, old) || node.IsAvailable != old.IsAvailable;

    private static bool AreEqual(NodeResources first, NodeResources other) =>
        first.NanoCpus == other.NanoCpus && first.MemoryBytes == other.MemoryBytes
        && first.Generic.SequenceEqual(other.Generic);

    /// <summary>Compares all attributes that a constraint can reference.</summary>
    private static bool AttributesDiffer(Node node, Node old) =>
        node.Spec.Role != old.Spec.Role || node.Status.Address != old.Status.Address
        || node.Description.Hostname != old.Description.Hostname
        || node.Description.Platform != old.Description.Platform
        || !node.Spec.Labels.SequenceEqual(old.Spec.Labels)
        || !node.Description.EngineLabels.SequenceEqual(old.Description.EngineLabels);

    /// <summary>The cluster object also changes for unrelated reasons, such as token rotation. Any change counts for
    /// volumes, because it has their default failover policy and the cluster's restores.</summary>
    private static RequeueEvents OfCluster(Cluster? now, Cluster? old) => RequeueEvents.Volumes
        | (now?.Spec.Overcommit == old?.Spec.Overcommit ? RequeueEvents.None : RequeueEvents.Capacity);
}
