namespace Orchestrator.Core.Model;

/// <summary>What admission has resolved for one mount, each value with the row of the table that supplied it. The
/// mount's writers are the service's <see cref="ResolvedDefaults.Claims"/>.</summary>
[MessagePackObject]
public sealed record MountValues
{
    /// <summary>As in the spec; empty for a volume without a name.</summary>
    [Key(0)] public string Source { get; init; } = "";

    /// <summary>Normalized. Empty for all <c>VOLUME</c> paths of an image that have no values of their own.</summary>
    [Key(1)] public string Target { get; init; } = "";

    /// <summary>For an image's volume, the name of the pod's container; empty for the main one.</summary>
    [Key(2)] public string Container { get; init; } = "";

    [Key(3)] public Backing Backing { get; init; }
    [Key(4)] public MountRow BackingRow { get; init; }
    [Key(5)] public MountScope Scope { get; init; }
    [Key(6)] public MountRow ScopeRow { get; init; }
    [Key(7)] public FailoverPolicy OnLoss { get; init; }
    [Key(8)] public MountRow LossRow { get; init; }
    [Key(9)] public MountContent Content { get; init; }

    /// <summary>The nodes on which a new host path had content, or else existed while others lacked it. It counts
    /// only until the path has a record.</summary>
    [Key(10)] public ImmutableArray<NodeId> FoundOn { get; init; } = [];

    /// <summary>The path has content on <see cref="FoundOn"/>. Otherwise it is an empty folder there.</summary>
    [Key(11)] public bool HasContent { get; init; }

    public MountValues With(MountScope scope, MountRow row) => this with { Scope = scope, ScopeRow = row };

    public MountValues With(FailoverPolicy onLoss, MountRow row) => this with { OnLoss = onLoss, LossRow = row };

    public MountValues With(Backing backing, MountRow row) => this with { Backing = backing, BackingRow = row };
}

/// <summary>Where a mount's files are.</summary>
public enum Backing
{
    /// <summary>In a volume on the node's disk.</summary>
    Managed = 0,

    /// <summary>At a path on the node's disk.</summary>
    Host = 1,

    /// <summary>On storage that all nodes reach.</summary>
    Remote = 2,

    /// <summary>In a secret, from which each task gets them.</summary>
    Upload = 3,

    /// <summary>They end with the task.</summary>
    None = 4,
}

/// <summary>Which tasks use one copy of a mount's files.</summary>
public enum MountScope
{
    Shared = 0,
    Replica = 1,
    Node = 2,
}

/// <summary>When a task may start without its copy.</summary>
public enum FailoverPolicy
{
    Never = 0,

    /// <summary>If the copy's node is down, drained, removed or excluded by constraints.</summary>
    NodeLost = 1,

    /// <summary>Also if that node cannot take the task, or if the copy is missing.</summary>
    Always = 2,
}

/// <summary>What the paths of a mount say about its files.</summary>
public enum MountContent
{
    Data = 0,

    /// <summary>Data, at the target where database images usually keep theirs.</summary>
    ServerData = 1,

    Configuration = 2,
    SingleFile = 3,
    LogsOrCache = 4,

    /// <summary>A socket, a device or a directory that every host has.</summary>
    System = 5,
}

/// <summary>The reason for a value.</summary>
public enum MountRow
{
    Default = 0,
    Stated = 1,
    Database = 2,
    Redis = 3,
    SeveralNodes = 4,
    LogsOrCache = 5,
    ReadOnly = 6,
    Configuration = 7,
    SystemPath = 8,
    Temporary = 9,
    SharedStorage = 10,
    SeparateCopies = 11,
    Template = 12,
    Swarm = 13,
    Kubernetes = 14,
    Job = 15,

    /// <summary>The service had this value before values were stored.</summary>
    Earlier = 16,

    /// <summary>The cluster's volume failover.</summary>
    Cluster = 17,

    /// <summary>The path's record lists the service.</summary>
    Bound = 18,
}
