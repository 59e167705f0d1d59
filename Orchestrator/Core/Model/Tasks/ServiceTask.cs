using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>
/// One piece of work: a revision of a service's template, to run on one node. A restart, an update and a reschedule
/// each create another task in the same slot. Only after a <see cref="Model.Suspension"/>, or with
/// <see cref="Assignment.InPlaceRestart"/>, does the node start the same container again.
/// </summary>
[MessagePackObject]
public sealed record ServiceTask : IStoreObject
{
    /// <summary>The compiler's error for code that would stop a task without a cause.</summary>
    private const string UsePermit = "Only StopPermit stops, evicts or suspends a task";

    // Packed: a manager holds up to a million tasks, and copies one at each change.
    private readonly string? _nodeId;
    private readonly string? _startsAfter;
    private readonly PackedTime _runningSince;
    private readonly RareFields _rare = RareFields.None;

    [Key(0)] public required TaskId Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    [Key(2)] public required ServiceId ServiceId { get; init; }

    /// <summary>1, 2, … for replicated services; 0 when the node is the slot.</summary>
    [Key(3)] public int Slot { get; init; }

    /// <summary>Number of the <see cref="ServiceRevision"/> whose template this task runs.</summary>
    [Key(4)] public ulong Revision { get; init; }

    /// <summary>Where it runs; null until the scheduler has placed it.</summary>
    [Key(5)] public NodeId? NodeId { get => NodeOf(_nodeId); init => _nodeId = value?.Value; }

    /// <summary>What managers want; written by managers only.</summary>
    [Key(6)] public TaskState Desired
    {
        get;
        [Obsolete(UsePermit, DiagnosticId = "STOP001")]
        init;
    } = TaskState.Running;

    /// <summary>What is the case; from <see cref="TaskState.Accepted"/> on written for the node's agent.</summary>
    [Key(7)] public TaskStatus Status { get; init; } = new();

    /// <summary>Set on a task that replaces an ended one.</summary>
    [Key(8)] public RestartRecord? Restart { get; init; }

    /// <summary>
    /// What of its node is this task's own, chosen when it was placed; null when numbers say all there is to say.
    /// </summary>
    [Key(9)] public TaskGrant? Grant
    {
        get => _rare.Grant;
        init => _rare = value == Grant ? _rare : _rare with { Grant = value };
    }

    /// <summary>Set when the managers want it to run elsewhere although its node would go on running it.</summary>
    [Key(10)] public Eviction? Eviction
    {
        get => _rare.Eviction;
        [Obsolete(UsePermit, DiagnosticId = "STOP001")]
        init => _rare = value == Eviction ? _rare : _rare with { Eviction = value };
    }

    /// <summary>A gentle eviction was given up: it is not moved again by itself before this moment.</summary>
    [Key(11)] public DateTimeOffset? StaysUntil
    {
        get => _rare.StaysUntil;
        init => _rare = value == StaysUntil ? _rare : _rare with { StaysUntil = value };
    }

    /// <summary>
    /// An address for each of its networks, given with its node. Its own as long as it holds resources there.
    /// </summary>
    [Key(12)] public ImmutableArray<NetworkAddress> Addresses { get; init; } = [];

    /// <summary>When the managers first heard that it runs; null: not yet, or an older leader wrote it.</summary>
    [Key(13)] public DateTimeOffset? RunningSince { get => _runningSince.Value; init => _runningSince = new(value); }

    /// <summary>For services with a task on each node: it runs on this one or nowhere. Else null.</summary>
    [Key(14)] public NodeId? OnlyNode
    {
        get => _rare.OnlyNode;
        init => _rare = value == OnlyNode ? _rare : _rare with { OnlyNode = value };
    }

    /// <summary>The <see cref="JobRun"/> that it is a part of; 0 when its service is no job.</summary>
    [Key(15)] public ulong Run
    {
        get => _rare.Run;
        init => _rare = value == Run ? _rare : _rare with { Run = value };
    }

    /// <summary>Only on a waiting task, and only while queues are enabled.</summary>
    [Key(16)] public Nomination? Nomination
    {
        get => _rare.Nomination;
        init => _rare = value == Nomination ? _rare : _rare with { Nomination = value };
    }

    /// <summary>Set while a backup, restore or move needs the task stopped. The task counts as unavailable.</summary>
    [Key(17)] public Suspension? Suspension
    {
        get => _rare.Suspension;
        [Obsolete(UsePermit, DiagnosticId = "STOP001")]
        init => _rare = value == Suspension ? _rare : _rare with { Suspension = value };
    }

    /// <summary>
    /// The stopping predecessor on the same node. Once it has ended, the node may start this task although
    /// <see cref="Desired"/> is still Ready. Never withdrawn, except by stopping the task.
    /// </summary>
    [Key(18)] public TaskId? StartsAfter
    {
        get => _startsAfter is null ? null : new TaskId(_startsAfter);
        init => _startsAfter = value?.Value;
    }

    /// <summary>The state's index when <see cref="TaskStatus.IsPrimary"/> became true; 0 while it is false.</summary>
    [Key(19)] public ulong PromotionIndex
    {
        get => _rare.PromotionIndex;
        init => _rare = value == PromotionIndex ? _rare : _rare with { PromotionIndex = value };
    }

    /// <summary>A dump is being loaded into its new volume, so it has no traffic, DNS names or host ports.</summary>
    [Key(20)] public bool IsIsolated
    {
        get => _rare.IsIsolated;
        init => _rare = value == IsIsolated ? _rare : _rare with { IsIsolated = value };
    }

    public string Key => Id.Value;

    public string? UniqueName => null;

    /// <summary>Its place in the service.</summary>
    public TaskSlot Place => new(Run, Slot, OnlyNode);

    /// <summary>What the managers want of it once it may start: to go on, or to come to an end by itself.</summary>
    public TaskState Goal => Run == 0 ? TaskState.Running : TaskState.Complete;

    /// <summary>Its node needs no further permission to start it, unless it was told to stop.</summary>
    public bool IsReleased => Desired > TaskState.Ready || StartsAfter is not null;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };

    private static NodeId? NodeOf(string? id) => id is null ? null : new NodeId(id);

    /// <summary>Most tasks have none of these, and share one instance.</summary>
    private sealed record RareFields(
        TaskGrant? Grant = null, Eviction? Eviction = null, DateTimeOffset? StaysUntil = null, NodeId? OnlyNode = null,
        ulong Run = 0, Nomination? Nomination = null, Suspension? Suspension = null, ulong PromotionIndex = 0,
        bool IsIsolated = false)
    {
        public static readonly RareFields None = new();
    }
}

/// <summary>What a task is one of: tasks of the same service and slot follow each other.</summary>
/// <param name="Run">of a job; else 0</param>
/// <param name="Number">from 1; 0 when the node is the slot</param>
public readonly record struct TaskSlot(ulong Run, int Number, NodeId? Node);

/// <summary>What was chosen for one task among that which its node has.</summary>
[MessagePackObject]
public sealed record TaskGrant
{
    /// <summary>Named units, each with its <see cref="GenericResource.Unit"/>; counts of those without names.</summary>
    [Key(0)] public ImmutableArray<GenericResource> Generic { get; init; } = [];

    /// <summary>Host-mode ports of the service that were given as ranges, each with the one number chosen.</summary>
    [Key(1)] public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>The tasks there that it shares network or volumes of, one for each <see cref="Dependency"/>.</summary>
    [Key(2)] public ImmutableArray<SharedTask> Shared { get; init; } = [];
}

/// <summary>A task that another one on its node shares network or volumes of.</summary>
[MessagePackObject]
public sealed record SharedTask
{
    /// <summary>Its service, as the <see cref="Dependency"/> names it.</summary>
    [Key(0)] public required string Service { get; init; }

    [Key(1)] public required TaskId TaskId { get; init; }
}

/// <summary>A task has to leave its node; the replacement in its slot follows from that.</summary>
[MessagePackObject]
public sealed record Eviction
{
    /// <summary>In words, for whoever looks at the task.</summary>
    [Key(0)] public required string Reason { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>
    /// It may take its time: within the limits of the service's updates, and after its replacement runs, unless the
    /// service's updates stop first. Else it is stopped at once.
    /// </summary>
    [Key(2)] public bool Gentle { get; init; }

    /// <summary>The waiting task that it makes room for; null when it is not for another one.</summary>
    [Key(3)] public TaskId? For { get; init; }

    /// <summary>Its node is drained: where that ends before the task has moved, it stays.</summary>
    [Key(4)] public bool Drains { get; init; }

    /// <summary>Unknown if <see cref="Gentle"/>, and until all managers run version 0.5.</summary>
    [Key(5)] public StopCause StoredCause { get; init; }

    public StopCause Cause => StoredCause == StopCause.Unknown ? ReleasedTexts.CauseOf(this) : StoredCause;

    public bool IsRebalancing => Gentle && !Drains;
}

/// <summary>Why and when a replacement task may start.</summary>
[MessagePackObject]
public sealed record RestartRecord
{
    /// <summary>The task that ended.</summary>
    [Key(0)] public required TaskId Replaces { get; init; }

    /// <summary>The replacement is prepared at once but not started before this moment.</summary>
    [Key(1)] public DateTimeOffset NotBefore { get; init; }

    /// <summary>
    /// Restarts in this slot in a row without a stable run between them; 0 for a moved or updated task.
    /// </summary>
    [Key(2)] public int Failures { get; init; }

    /// <summary>
    /// Restarts that count against the policy's attempts, with their moments, newest last; limited by the policy's
    /// window.
    /// </summary>
    [Key(3)] public ImmutableArray<DateTimeOffset> Attempts { get; init; } = [];

    /// <summary>When a new task of the slot last failed while an update was under way; null when none did.</summary>
    [Key(4)] public DateTimeOffset? UpdateFailedAt { get; init; }

    /// <summary>Tasks of its slot that failed before it in this run of a job; 0 for other services.</summary>
    [Key(5)] public int Failed { get; init; }

    /// <summary>In an ordered service: the replaced task was still waiting for the lower slots.</summary>
    [Key(6)] public bool IsFirstStart { get; init; }
}
