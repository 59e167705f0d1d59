namespace Orchestrator.Core.Model;

/// <summary>A service as its user wrote it. Omitted values stay null or empty, so that the spec can be read, edited and
/// written back without turning defaults into settings. See <see cref="Defaults"/> for the default values.</summary>
[MessagePackObject]
public sealed record ServiceSpec
{
    [Key(0)] public required string Name { get; init; }

    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    [Key(2)] public required TaskTemplate Template { get; init; }

    [Key(3)] public ServiceMode Mode { get; init; } = new();

    [Key(4)] public UpdatePolicy? Update { get; init; }

    [Key(5)] public UpdatePolicy? Rollback { get; init; }

    [Key(6)] public EndpointSpec? Endpoint { get; init; }

    /// <summary>Whether the cron schedule is due when either the day of month or the weekday matches. Managers set this
    /// when a schedule is written, so older records still require both. Not part of the API.</summary>
    [Key(7)] public bool MatchesEitherDay { get; init; }

    [Key(8)] public string Namespace { get; init; } = "";

    /// <summary>Derived from the callers' permissions; not part of the API or the task template. A task has the
    /// restrictions of both its revision and the current spec.</summary>
    [Key(9)] public HostRestrictions Restrictions { get; init; }

    /// <summary>Whether the <see cref="DefaultOrder"/> of updates may be start-first. Managers set this when a service
    /// is created, so older records keep stop-first. Not part of the API.</summary>
    [Key(10)] public bool HasAutomaticOrder { get; init; }

    /// <summary>Whether the service gets the defaults that would change a running one, such as its placement, host name
    /// or access. Managers set this when a service is created. Not part of the API.</summary>
    [Key(11)] public bool HasSafeDefaults { get; init; }

    /// <summary>The service's Compose file does not show whether it is a server or a setup step, so its first run
    /// decides. The request that creates the service sets this. Not part of the API's spec.</summary>
    [Key(12)] public bool MayFinish { get; init; }
}

/// <summary>The part of a spec that describes each task. Changing it creates a new template revision.</summary>
[MessagePackObject]
public sealed record TaskTemplate
{
    [Key(0)] public required ContainerSpec Container { get; init; }

    [Key(1)] public ResourceRequirements? Resources { get; init; }

    [Key(2)] public RestartPolicy? Restart { get; init; }

    [Key(3)] public Placement? Placement { get; init; }

    [Key(4)] public DriverConfig? LogDriver { get; init; }

    /// <summary>Raised to replace every task although nothing else changed.</summary>
    [Key(5)] public ulong ForceUpdate { get; init; }

    /// <summary>If empty, the runtime's default network, or the ingress network for published ports.</summary>
    [Key(6)] public ImmutableArray<NetworkAttachment> Networks { get; init; } = [];

    /// <summary>Null if the task has only its main container.</summary>
    [Key(7)] public PodSpec? Pod { get; init; }
}

/// <summary>Replicated modes run a number of tasks, and global ones run one per node. Jobs run to an end.</summary>
public enum ModeKind
{
    Replicated = 0,
    Global = 1,
    ReplicatedJob = 2,
    GlobalJob = 3,
}

[MessagePackObject]
public sealed record ServiceMode
{
    [Key(0)] public ModeKind Kind { get; init; }

    /// <summary>Replicated only.</summary>
    [Key(1)] public ulong Replicas { get; init; } = 1;

    /// <summary>Replicated jobs only; 0 = all.</summary>
    [Key(2)] public ulong MaxConcurrent { get; init; } = 1;

    /// <summary>Replicated jobs only.</summary>
    [Key(3)] public ulong TotalCompletions { get; init; } = 1;

    /// <summary>The number of concurrent tasks. Not meaningful for global modes.</summary>
    public ulong Concurrency => Kind switch
    {
        ModeKind.ReplicatedJob => MaxConcurrent == 0 ? TotalCompletions : Math.Min(MaxConcurrent, TotalCompletions),
        _ => Replicas,
    };

    public bool IsJob => Kind is ModeKind.ReplicatedJob or ModeKind.GlobalJob;

    public bool IsGlobal => Kind is ModeKind.Global or ModeKind.GlobalJob;
}

[MessagePackObject]
public sealed record UpdatePolicy
{
    /// <summary>The number of slots updated at once; 0 = all.</summary>
    [Key(0)] public ulong Parallelism { get; init; } = 1;

    [Key(1)] public TimeSpan Delay { get; init; }

    [Key(2)] public FailureAction? FailureAction { get; init; }

    [Key(3)] public TimeSpan? Monitor { get; init; }

    [Key(4)] public double MaxFailureRatio { get; init; }

    [Key(5)] public UpdateOrder? Order { get; init; }
}

public enum FailureAction
{
    Pause = 0,
    Continue = 1,
    Rollback = 2,
}

public enum UpdateOrder
{
    StopFirst = 0,
    StartFirst = 1,
}

public enum RestartCondition
{
    Any = 0,
    OnFailure = 1,
    None = 2,
}

/// <summary>Whether and when an ended task is replaced. Null members mean <see cref="Defaults"/>.</summary>
[MessagePackObject]
public sealed record RestartPolicy
{
    [Key(0)] public RestartCondition? Condition { get; init; }

    /// <summary>Before the first restart. Failures double it, up to <see cref="Defaults.RestartDelayCap"/>.</summary>
    [Key(1)] public TimeSpan? Delay { get; init; }

    /// <summary>0 = without limit.</summary>
    [Key(2)] public ulong? MaxAttempts { get; init; }

    /// <summary>Only restarts this recent count against <see cref="MaxAttempts"/>; 0 = all count.</summary>
    [Key(3)] public TimeSpan? Window { get; init; }
}

[MessagePackObject]
public sealed record DriverConfig
{
    [Key(0)] public string Name { get; init; } = "";

    [Key(1)] public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;
}

[MessagePackObject]
public sealed record EndpointSpec
{
    [Key(0)] public EndpointMode? Mode { get; init; }

    [Key(1)] public ImmutableArray<PortConfig> Ports { get; init; } = [];
}

public enum EndpointMode
{
    VirtualIp = 0,
    DnsRoundRobin = 1,
}

public enum PortProtocol
{
    Tcp = 0,
    Udp = 1,
    Sctp = 2,
}

/// <summary>Where a port listens: on every node (the routing mesh), or only on the task's host.</summary>
public enum PublishMode
{
    Ingress = 0,
    Host = 1,
}

[MessagePackObject]
public sealed record PortConfig
{
    [Key(0)] public string Name { get; init; } = "";

    [Key(1)] public PortProtocol Protocol { get; init; }

    [Key(2)] public uint Target { get; init; }

    /// <summary>0 = the system picks one.</summary>
    [Key(3)] public uint Published { get; init; }

    [Key(4)] public PublishMode Mode { get; init; }

    /// <summary>Host mode only: last of a range that begins with <see cref="Published"/>; 0 = no range.</summary>
    [Key(5)] public uint PublishedEnd { get; init; }

    /// <summary>Host mode only: the address to listen on; empty = all.</summary>
    [Key(6)] public string HostIp { get; init; } = "";
}
