using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>A workload: the spec that a user wrote, and the state that the managers keep for it.</summary>
[MessagePackObject]
public sealed record Service : StoreObject, INamespaced
{
    [Key(0)] public required ServiceId Id { get; init; }

    [Key(2)] public required ServiceSpec Spec { get; init; }

    /// <summary>Number of the revision that holds <see cref="Spec"/>: 1, 2, … for each accepted change.</summary>
    [Key(3)] public ulong Revision { get; init; } = 1;

    /// <summary>The revision with the current template and endpoint. A task of another one is out of date.</summary>
    [Key(4)] public ulong TemplateRevision { get; init; } = 1;

    /// <summary>The revision that a rollback returns to; null when there is none.</summary>
    [Key(5)] public ulong? PreviousRevision { get; init; }

    [Key(6)] public UpdateStatus? UpdateStatus { get; init; }

    /// <summary>Registry credentials as the client sent them (base64url JSON). Never shown or logged.</summary>
    [Key(7)] public string RegistryAuth { get; init; } = "";

    /// <summary>One per network; empty with DNS round robin.</summary>
    [Key(8)] public ImmutableArray<NetworkAddress> VirtualAddresses { get; init; } = [];

    /// <summary>The routing mesh ports, each with its requested or assigned number.</summary>
    [Key(9)] public ImmutableArray<PortConfig> IngressPorts { get; init; } = [];

    /// <summary>The previous <see cref="RegistryAuth"/>: a rollback may need another registry's credentials.</summary>
    [Key(10)] public string PreviousRegistryAuth { get; init; } = "";

    /// <summary>Null unless the service is a job.</summary>
    [Key(11)] public JobStatus? Job { get; init; }

    /// <summary>The addresses of <c>primary.NAME</c>, one per network; empty unless a probe finds a primary.</summary>
    [Key(12)] public ImmutableArray<NetworkAddress> PrimaryAddresses { get; init; } = [];

    /// <summary>Tasks, such as a migration, that ran when the stack was deployed. The update waits for them.</summary>
    [Key(13)] public ImmutableArray<TaskId> AwaitedTasks { get; init; } = [];

    /// <summary>Names of the HTTP routes that this service takes over from another one once it is ready.</summary>
    [Key(14)] public ImmutableArray<string> PendingRoutes { get; init; } = [];

    /// <summary>HTTP routes that this service serves only until their new owner is ready; null if none.</summary>
    [Key(15)] public FormerRoutes? FormerRoutes { get; init; }

    /// <summary>The routes whose maintenance page was turned on manually; "" means the whole service.</summary>
    [Key(16)] public ImmutableArray<string> ManualMaintenance { get; init; } = [];

    /// <summary>Null unless the service is or was a one-shot. The newest run may not be stored yet.</summary>
    [Key(17)] public OneShotStatus? OneShot { get; init; }

    /// <summary>Only with <see cref="ServiceSpec.MayFinish"/>: a run has shown that it is no step.</summary>
    [Key(18)] public bool IsServer { get; init; }

    /// <summary>Null while the access rules are those that the stack's files last had. Not part of the API.</summary>
    [Key(19)] public RuleBaseline? RuleBaseline { get; init; }

    /// <summary>Ports that an update has removed, whose assigned numbers no revision's spec has.</summary>
    [Key(20)] public ImmutableArray<PortConfig> FormerDynamicPorts { get; init; } = [];

    public override string Key => Id.Value;

    /// <inheritdoc cref="OneShotStatus.IsHeld"/>
    public bool IsHeld => OneShot is { IsHeld: true };

    public string Namespace => Spec.Namespace;

    public override string? UniqueName => Namespaces.Qualify(Namespace, Spec.Name);
}

/// <summary>The labels with a service's domains and access rules, without the changes of commands.</summary>
[MessagePackObject]
public sealed record RuleBaseline
{
    /// <summary>As the files of the last deployment had them.</summary>
    [Key(0)] public ImmutableSortedDictionary<string, string> Files { get; init; } = StringMap.Empty;

    /// <summary>Differs from <see cref="Files"/> after a rollback.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Applied { get; init; } = StringMap.Empty;
}

/// <summary>One version of a service's spec, stored once and referenced by tasks and history.</summary>
[MessagePackObject]
public sealed record ServiceRevision : StoreObject
{
    [Key(0)] public required ServiceId ServiceId { get; init; }

    [Key(2)] public required ulong Number { get; init; }

    [Key(3)] public required ServiceSpec Spec { get; init; }

    /// <summary>A user's name, or <c>hook ID</c> for a deploy webhook. Empty in a cluster without users.</summary>
    [Key(4)] public string Author { get; init; } = "";

    /// <summary>Some nodes that ran the service until it was scaled to zero. They still have its images.</summary>
    [Key(5)] public ImmutableArray<NodeId> FormerNodes { get; init; } = [];

    /// <summary>Only on the last revision of a removed service, while its tasks wait for their dependents.</summary>
    [Key(6)] public DeferredStop? DeferredStop { get; init; }

    /// <summary>Null in older records.</summary>
    [Key(7)] public ResolvedDefaults? StoredDefaults { get; init; }

    public override string Key => KeyOf(ServiceId, Number);

    /// <summary>A service's keys are adjacent in ordinal order, oldest first.</summary>
    public static string KeyOf(ServiceId service, ulong number) => $"{service.Value}/{number:x16}";
}

[MessagePackObject]
public sealed record UpdateStatus
{
    [Key(0)] public UpdateState State { get; init; }

    [Key(1)] public DateTimeOffset? StartedAt { get; init; }

    [Key(2)] public DateTimeOffset? CompletedAt { get; init; }

    [Key(3)] public string Message { get; init; } = "";

    /// <summary>The <see cref="Service.TemplateRevision"/> before the update. It is known to work, so a failed update
    /// rolls back to it. Null in older records.</summary>
    [Key(4)] public ulong? From { get; init; }

    /// <summary>The number of outdated slots at the start: the denominator of the failure ratio.</summary>
    [Key(5)] public int Slots { get; init; }

    /// <summary>The number of canary tasks, after which the update waits for promotion; 0 = no canary.</summary>
    [Key(6)] public int Canary { get; init; }

    [Key(7)] public bool HasFailed { get; init; }

    /// <summary>None in older records, so use <see cref="Reason"/> instead.</summary>
    [Key(8)] public UpdateReason StoredReason { get; init; }

    /// <summary>What the canary analysis waits for. Unlike the message, it changes only if the cause changes.</summary>
    [Key(9)] public string StoredWait { get; init; } = "";

    public UpdateReason Reason => StoredReason == UpdateReason.None ? StoredMessages.ReasonOf(this) : StoredReason;

    public bool IsInProgress => State is UpdateState.Updating or UpdateState.RollbackStarted;

    /// <summary>No further task is replaced until the update is resumed or rolled back.</summary>
    public bool IsPaused => State is UpdateState.Paused or UpdateState.RollbackPaused;

    public UpdateStatus WithMessage(string message, UpdateReason reason = UpdateReason.None) =>
        this with { Message = message, StoredReason = reason, StoredWait = "" };
}

/// <summary>The machine-readable form of <see cref="UpdateStatus.Message"/>. Code never parses the text.</summary>
public enum UpdateReason
{
    None = 0,

    Requested = 1,

    CanaryAnalysis = 2,

    CanaryPromoted = 3,

    /// <summary>The update has completed, but no task has run the new version.</summary>
    Unverified = 4,

    /// <summary>The update waits for a job, or for a task that cannot stop yet. Never stored.</summary>
    Held = 5,
}

public enum UpdateState
{
    Updating = 0,
    Paused = 1,
    Completed = 2,
    RollbackStarted = 3,
    RollbackPaused = 4,
    RollbackCompleted = 5,
}
