namespace Orchestrator.Model.Words;

/// <summary>
/// Every label of ours, by its name. What Docker's objects have no field for travels in them, so that any Docker client
/// can read and write it.
/// </summary>
public static class LabelNames
{
    // Of a service; what it means for its tasks. Strategy and VolumeFailover are the cluster's too.
    public const string Affinities = "swarmnet.affinities";
    public const string Balance = "swarmnet.balance";
    public const string DependsOn = "swarmnet.depends-on";
    public const string Exclusive = "swarmnet.exclusive";
    public const string MaxUnavailable = "swarmnet.max-unavailable";
    public const string NetworkFrom = "swarmnet.network-from";
    public const string Preempt = "swarmnet.preempt";
    public const string Priority = "swarmnet.priority";
    public const string PublishNotReady = "swarmnet.publish-not-ready";
    public const string Pull = "swarmnet.pull";
    public const string Rebalance = "swarmnet.rebalance";
    public const string Reschedule = "swarmnet.reschedule";
    public const string Strategy = "swarmnet.strategy";
    public const string UpdateCanary = "swarmnet.update-canary";
    public const string UpdateDeadline = "swarmnet.update-deadline";
    public const string VolumeFailover = "swarmnet.volume-failover";
    public const string VolumesFrom = "swarmnet.volumes-from";

    // Beginnings: what is asked, how and when follows.
    public const string Ready = "swarmnet.ready.";
    public const string Live = "swarmnet.live.";

    // Of a job.
    public const string BackoffLimit = "swarmnet.backoff-limit";
    public const string Schedule = "swarmnet.schedule";
    public const string ScheduleMissed = "swarmnet.schedule.missed";
    public const string ScheduleOverlap = "swarmnet.schedule.concurrency";
    public const string ScheduleTimeZone = "swarmnet.schedule.timezone";
    public const string TimeToLive = "swarmnet.ttl-after-finished";

    // Of the cluster.
    public const string DownAfter = "swarmnet.down-after";
    public const string Overcommit = "swarmnet.overcommit";
    public const string RescheduleAfter = "swarmnet.reschedule-after";
    public const string SuspectAfter = "swarmnet.suspect-after";

    // Of a node.
    public const string DrainDeadline = "swarmnet.drain-deadline";
    public const string Slots = "swarmnet.slots";

    // In answers of the API only: among the engine's labels of a node, and the labels of a task.
    public const string NetworkError = "swarmnet.network-error";
    public const string Runtime = "swarmnet.runtime";
    public const string RuntimeError = "swarmnet.runtime-error";
    public const string Version = "swarmnet.version";
    public const string RestartFailures = "swarmnet.restart.failures";
    public const string RestartNotBefore = "swarmnet.restart.not-before";
    public const string RestartReplaces = "swarmnet.restart.replaces";

    /// <summary>From 1, of a job's task.</summary>
    public const string Slot = "swarmnet.slot";

    // Of containers and networks on a host's engine, which only the node itself reads.

    /// <summary>What makes a container ours: the id of the cluster whose task it is.</summary>
    public const string ClusterId = "swarmnet.cluster.id";

    public const string TaskId = "swarmnet.task.id";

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
}
