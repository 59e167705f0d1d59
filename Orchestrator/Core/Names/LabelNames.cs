namespace Orchestrator.Core.Names;

/// <summary>
/// The <c>swarmnet.*</c> labels other than the options of services, which <see cref="Options.ServiceOptions"/> has.
/// </summary>
public static class LabelNames
{
    public const string Prefix = "swarmnet.";

    // Of the cluster.
    public const string DownAfter = "swarmnet.down-after";
    public const string MemoryEviction = "swarmnet.memory-eviction";
    public const string Overcommit = "swarmnet.overcommit";
    public const string RescheduleAfter = "swarmnet.reschedule-after";
    public const string SuspectAfter = "swarmnet.suspect-after";
    public const string UsageWeights = "swarmnet.usage-weights";

    // Of a node.
    public const string DrainDeadline = "swarmnet.drain-deadline";
    public const string MoveVolumes = "swarmnet.move-volumes";
    public const string NodeWeight = "swarmnet.weight";
    public const string Slots = "swarmnet.slots";

    /// <summary>Of a container that is never started. The value is its purpose.</summary>
    public const string Inert = "swarmnet.inert";

    // In answers of the API only: among the engine's labels of a node, and the labels of a task.
    public const string DiskFull = "swarmnet.disk-full";
    public const string DiskPressure = "swarmnet.disk-pressure";
    public const string MemoryPressure = "swarmnet.memory-pressure";
    public const string NetworkError = "swarmnet.network-error";
    public const string Runtime = "swarmnet.runtime";
    public const string RuntimeError = "swarmnet.runtime-error";
    public const string Version = "swarmnet.version";
    public const string VolumeDiskPressure = "swarmnet.volume-disk-pressure";
    public const string RestartFailures = "swarmnet.restart.failures";
    public const string RestartNotBefore = "swarmnet.restart.not-before";
    public const string RestartReplaces = "swarmnet.restart.replaces";

    /// <summary><c>NAMESPACE/SERVICE</c>, of a task of another namespace in the list of a node's tasks.</summary>
    public const string Service = "swarmnet.service";

    /// <summary>From 1, of a job's task.</summary>
    public const string Slot = "swarmnet.slot";

    // Of containers and networks on a host's engine, which only the node itself reads.

    /// <summary>What makes a container ours: the id of the cluster whose task it is.</summary>
    public const string ClusterId = "swarmnet.cluster.id";

    public const string TaskId = "swarmnet.task.id";

    /// <summary>
    /// <c>TASK/NAME</c>, on every container of a pod but the main one. With the task's id, no image can supply it.
    /// </summary>
    public const string Member = "swarmnet.task.member";

    /// <summary>The namespace of a task. Always set, so that neither a spec nor an image can supply it.</summary>
    public const string Namespace = "swarmnet.namespace";

    /// <summary>The id of the record of a container that <c>docker run</c> placed through a manager.</summary>
    public const string StandaloneId = "swarmnet.standalone.id";

    /// <summary>Of an engine's network: the id of the cluster's network that it stands for.</summary>
    public const string NetworkId = "swarmnet.network.id";

    /// <summary>On an engine's volume: the id of the cluster's volume.</summary>
    public const string VolumeId = "swarmnet.volume.id";

    /// <summary>
    /// Networks that the container has to join before its start, as JSON. Present when the engine could not take them
    /// with its creation.
    /// </summary>
    public const string Joins = "swarmnet.joins";

    /// <summary>Present when the container's log is raw: the engine's list does not tell.</summary>
    public const string Tty = "swarmnet.tty";

    /// <summary>No label, but an option of an endpoint: which attachment of the cluster it stands for.</summary>
    public const string AttachOption = "swarmnet.attach";

    public static ImmutableArray<string> OfCluster { get; } =
        [DownAfter, Overcommit, RescheduleAfter, SuspectAfter, MemoryEviction, UsageWeights];

    public static ImmutableArray<string> OfNode { get; } = [DrainDeadline, MoveVolumes, NodeWeight, Slots];

    /// <summary>Set by swarmnet itself. Tools copy them into specs, which causes no warning.</summary>
    public static ImmutableArray<string> Generated { get; } =
    [
        NetworkError, Runtime, RuntimeError, Version, RestartFailures, RestartNotBefore, RestartReplaces, Slot,
        ClusterId, TaskId, NetworkId, VolumeId, Joins, Tty, AttachOption, StandaloneId, DiskFull, DiskPressure,
        Namespace, Service, Member, MemoryPressure, Inert, VolumeDiskPressure,
    ];
}

/// <summary>The values of the label <see cref="LabelNames.Inert"/>.</summary>
public static class InertPurposes
{
    public const string ImagePin = "image";
    public const string LogSettings = "log-settings";
}
