namespace Orchestrator.Core.Names;

/// <summary>The <c>swarmnet.*</c> labels other than the <see cref="Options.ServiceOptions"/>.</summary>
public static class LabelNames
{
    public const string Prefix = "swarmnet.";

    /// <summary>On a service. See <see cref="Model.DataDefaults"/>.</summary>
    public const string Semantics = "swarmnet.semantics";

    /// <summary>The only value of <see cref="Semantics"/>.</summary>
    public const string SwarmSemantics = "swarm";

    /// <summary>On a service. See <see cref="Model.UnappliedKeys"/>.</summary>
    public const string Unapplied = "swarmnet.unapplied";

    /// <summary>On an upgraded service: options of its Compose file that its next tasks will get.</summary>
    public const string Deferred = "swarmnet.deferred";

    /// <summary>On a service: the bind sources that Docker Compose would create, separated by colons.</summary>
    public const string CreateSources = "swarmnet.create-sources";

    // Cluster labels.
    /// <summary>Marks the temporary container of a restore test.</summary>
    public const string RestoreTest = "swarmnet.restore-test";

    public const string DownAfter = "swarmnet.down-after";
    public const string LogArchiveSize = "swarmnet.log-archive-size";
    public const string LogRetention = "swarmnet.log-retention";
    public const string MemoryEviction = "swarmnet.memory-eviction";
    public const string OpenPorts = "swarmnet.open-ports";
    public const string Overcommit = "swarmnet.overcommit";
    public const string RescheduleAfter = "swarmnet.reschedule-after";
    public const string SuspectAfter = "swarmnet.suspect-after";
    public const string UsageWeights = "swarmnet.usage-weights";

    // Node labels.
    public const string DrainDeadline = "swarmnet.drain-deadline";
    public const string MoveVolumes = "swarmnet.move-volumes";
    public const string NodeWeight = "swarmnet.weight";
    public const string Slots = "swarmnet.slots";

    /// <summary>Marks a container that is never started. The value is its purpose.</summary>
    public const string Placeholder = "swarmnet.inert";

    // Only in API responses, among a node's engine labels or a task's labels.
    public const string DiskFull = "swarmnet.disk-full";
    public const string DiskPressure = "swarmnet.disk-pressure";
    public const string EngineDown = "swarmnet.engine-down"; // for longer than a restart of the engine takes
    public const string MemoryPressure = "swarmnet.memory-pressure";
    public const string NetworkError = "swarmnet.network-error";
    public const string Runtime = "swarmnet.runtime";
    public const string RuntimeError = "swarmnet.runtime-error";
    public const string Version = "swarmnet.version";
    public const string VolumeDiskPressure = "swarmnet.volume-disk-pressure";
    public const string RestartFailures = "swarmnet.restart.failures";
    public const string RestartNotBefore = "swarmnet.restart.not-before";
    public const string RestartReplaces = "swarmnet.restart.replaces";

    /// <summary><c>NAMESPACE/SERVICE</c>, on a task of another namespace in a node's task list.</summary>
    public const string Service = "swarmnet.service";

    /// <summary>The slot of a job's task, from 1.</summary>
    public const string Slot = "swarmnet.slot";

    // Labels of engine containers and networks, read only by the node itself.

    /// <summary>The ID of the task's cluster. It marks a container as managed by swarmnet.</summary>
    public const string ClusterId = "swarmnet.cluster.id";

    public const string TaskId = "swarmnet.task.id";

    /// <summary>Marks the container of a task of Docker's Swarm mode.</summary>
    public const string SwarmModeTaskId = "com.docker.swarm.task.id";

    /// <summary><c>TASK/NAME</c>, on a pod's other containers. The task ID keeps an image from forging it.</summary>
    public const string PodContainer = "swarmnet.task.member";

    /// <summary>The namespace of a task. Always set, so that neither a spec nor an image can supply it.</summary>
    public const string Namespace = "swarmnet.namespace";

    /// <summary>The id of the record of a container that <c>docker run</c> placed through a manager.</summary>
    public const string StandaloneId = "swarmnet.standalone.id";

    public const string NetworkId = "swarmnet.network.id";

    public const string VolumeId = "swarmnet.volume.id";

    /// <summary>On a volume that an agent has created for one task: that task, its replica and the path.</summary>
    public const string TaskVolume = "swarmnet.volume.task";

    /// <summary>On a standalone container: the volumes whose names a manager has replaced with the engine's.</summary>
    public const string VolumeNames = "swarmnet.volume.names";

    /// <summary>JSON: the networks to connect before the start, if the engine could not do so at creation.</summary>
    public const string PendingNetworks = "swarmnet.joins";

    /// <summary>The targets of the mounts that were empty when the container was created, one per line.</summary>
    public const string NewMounts = "swarmnet.new-mounts";

    /// <summary>Present if the container's log is raw, which the engine's container list does not show.</summary>
    public const string Tty = "swarmnet.tty";

    /// <summary>On a container: a digest of the settings of other services, whose changes replace its task.</summary>
    public const string RestartsWith = "swarmnet.restarts-with";

    /// <summary>An endpoint option, not a label: identifies the corresponding cluster attachment.</summary>
    public const string AttachOption = "swarmnet.attach";

    public static ImmutableArray<string> OfCluster { get; } =
    [
        DownAfter, OpenPorts, Overcommit, RescheduleAfter, SuspectAfter, MemoryEviction, UsageWeights, LogArchiveSize,
        LogRetention,
    ];

    public static ImmutableArray<string> OfNode { get; } = [DrainDeadline, MoveVolumes, NodeWeight, Slots];
}

public static class PlaceholderPurposes
{
    public const string ImagePin = "image";
    public const string LogSettings = "log-settings";
}
