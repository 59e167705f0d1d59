using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>
/// One piece of work: a revision of a service's template, to run on one node. A restart, an update and a reschedule
/// each create another task in the same slot. Only after a <see cref="Model.Suspension"/>, or with
/// <see cref="Assignment.InPlaceRestart"/>, does the node start the same container again.
/// </summary>
[MessagePackObject]
public sealed record ServiceTask : StoreObject
{
    /// <summary>The compile error for code that stops a task directly, bypassing StopPermit's checks.</summary>
    private const string UsePermit = "Only StopPermit stops, evicts or suspends a task";

    // Packed: a manager holds up to a million tasks, and copies one at each change.
    private readonly string? _nodeId;
    private readonly string? _startsAfter;
    private readonly PackedTime _runningSince;
    private readonly RareFields _rare = RareFields.None;

    [Key(0)] public required TaskId Id { get; init; }

    [Key(2)] public required ServiceId ServiceId { get; init; }

    /// <summary>The number of the replica, which its replacements keep: 1, 2, …; 0 if there is one per node.</summary>
    [Key(3)] public int Slot { get; init; }

    /// <summary>Number of the <see cref="ServiceRevision"/> whose template this task runs.</summary>
    [Key(4)] public ulong Revision { get; init; }

    /// <summary>Null until the scheduler has placed the task.</summary>
    [Key(5)] public NodeId? NodeId { get => NodeOf(_nodeId); init => _nodeId = value?.Value; }

    /// <summary>The desired state, written only by managers.</summary>
    [Key(6)] public TaskState Desired
    {
        get;
        [Obsolete(UsePermit, DiagnosticId = "STOP001")]
        init;
    } = TaskState.Running;

    /// <summary>The observed state. From <see cref="TaskState.Accepted"/> on, the node's agent reports it.</summary>
    [Key(7)] public TaskStatus Status { get; init; } = new();

    /// <summary>Set on a task that replaces an ended one.</summary>
    [Key(8)] public RestartRecord? Restart { get; init; }

    /// <summary>The generic resources, ports and shared tasks chosen at placement; null if it needs none.</summary>
    [Key(9)] public TaskAllocation? Allocation
    {
        get => _rare.Allocation;
        init => _rare = value == Allocation ? _rare : _rare with { Allocation = value };
    }

    /// <summary>Set when the managers decide to move the task off a node that could keep running it.</summary>
    [Key(10)] public Eviction? Eviction
    {
        get => _rare.Eviction;
        [Obsolete(UsePermit, DiagnosticId = "STOP001")]
        init => _rare = value == Eviction ? _rare : _rare with { Eviction = value };
    }

    /// <summary>After an abandoned move, the task is not moved automatically before this time.</summary>
    [Key(11)] public DateTimeOffset? StaysUntil
    {
        get => _rare.MoveCooldownEnd;
        init => _rare = value == StaysUntil ? _rare : _rare with { MoveCooldownEnd = value };
    }

    /// <summary>One address per network, assigned at placement and held while the task holds resources.</summary>
    [Key(12)] public ImmutableArray<NetworkAddress> Addresses { get; init; } = [];

    /// <summary>When the task was first reported running; null before that, and in older records.</summary>
    [Key(13)] public DateTimeOffset? RunningSince { get => _runningSince.Value; init => _runningSince = new(value); }

    /// <summary>The node that a task of a global service or job is pinned to; otherwise null.</summary>
    [Key(14)] public NodeId? PinnedNode
    {
        get => _rare.PinnedNode;
        init => _rare = value == PinnedNode ? _rare : _rare with { PinnedNode = value };
    }

    /// <summary>The number of the task's <see cref="JobRun"/>; 0 unless its service is a job.</summary>
    [Key(15)] public ulong Run
    {
        get => _rare.Run;
        init => _rare = value == Run ? _rare : _rare with { Run = value };
    }

    /// <summary>Like a pod's <c>nominatedNodeName</c>. Only set while fair-share queues are enabled.</summary>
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

    /// <summary>The Raft index at which the task became its database's primary; 0 while it is not one.</summary>
    [Key(19)] public ulong PromotionIndex
    {
        get => _rare.PromotionIndex;
        init => _rare = value == PromotionIndex ? _rare : _rare with { PromotionIndex = value };
    }

    /// <summary>A database dump is being restored into its new volume: no traffic, DNS names or host ports.</summary>
    [Key(20)] public bool IsIsolated
    {
        get => _rare.IsIsolated;
        init => _rare = value == IsIsolated ? _rare : _rare with { IsIsolated = value };
    }

    /// <summary>Why the managers stopped the task; unknown if they did not. Events report it.</summary>
    [Key(21)] public StopCause StopCause
    {
        get => _rare.StopCause;
        init => _rare = value == StopCause ? _rare : _rare with { StopCause = value };
    }

    public override string Key => Id.Value;

    public TaskSlot SlotKey => new(Run, Slot, PinnedNode);

    /// <summary>The desired state once the task may start: running for a service, complete for a job.</summary>
    public TaskState TargetState => Run == 0 ? TaskState.Running : TaskState.Complete;

    /// <summary>The node may start the task without further permission, unless it is desired to stop.</summary>
    public bool MayStart => Desired > TaskState.Ready || StartsAfter is not null;

    private static NodeId? NodeOf(string? id) => id is null ? null : new NodeId(id);

    /// <summary>Most tasks have none of these, and share one instance.</summary>
    private sealed record RareFields(
        TaskAllocation? Allocation = null, Eviction? Eviction = null, DateTimeOffset? MoveCooldownEnd = null,
        NodeId? PinnedNode = null, ulong Run = 0, Nomination? Nomination = null, Suspension? Suspension = null,
        ulong PromotionIndex = 0, bool IsIsolated = false, StopCause StopCause = StopCause.Unknown)
    {
        public static readonly RareFields None = new();
    }
}

/// <summary>Identifies a replica. Tasks of the same service and slot replace each other.</summary>
public readonly record struct TaskSlot(ulong Run, int Number, NodeId? Node);

[MessagePackObject]
public sealed record TaskAllocation
{
    /// <summary>Generic resources such as GPUs: each named unit, and a count for kinds without names.</summary>
    [Key(0)] public ImmutableArray<GenericResource> Generic { get; init; } = [];

    [Key(1)] public ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>The tasks on its node whose network or volumes it shares, one per <see cref="Dependency"/>.</summary>
    [Key(2)] public ImmutableArray<SharedTask> Shared { get; init; } = [];
}

[MessagePackObject]
public sealed record SharedTask
{
    /// <summary>Its service, as the <see cref="Dependency"/> names it.</summary>
    [Key(0)] public required string Service { get; init; }

    [Key(1)] public required TaskId TaskId { get; init; }
}

/// <summary>The managers' decision to move a task off a node that could keep running it.</summary>
[MessagePackObject]
public sealed record Eviction
{
    [Key(0)] public required string Reason { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>
    /// A graceful move: the task stops within the service's update limits, after its replacement runs unless the order
    /// is stop-first. If false, the task stops immediately.
    /// </summary>
    [Key(2)] public bool IsGraceful { get; init; }

    /// <summary>The pending task that preempts this one; null for other evictions.</summary>
    [Key(3)] public TaskId? Preemptor { get; init; }

    /// <summary>Caused by a drain. If the drain ends before the task has moved, the task stays.</summary>
    [Key(4)] public bool IsDrain { get; init; }

    /// <summary>Read <see cref="Cause"/> instead. Not set if graceful, or in older records.</summary>
    [Key(5)] public StopCause StoredCause { get; init; }

    public StopCause Cause => StoredCause == StopCause.Unknown ? StoredMessages.CauseOf(this) : StoredCause;

    public bool IsRebalancing => IsGraceful && !IsDrain;
}

[MessagePackObject]
public sealed record RestartRecord
{
    [Key(0)] public required TaskId Replaces { get; init; }

    /// <summary>The replacement is prepared at once but not started before this moment.</summary>
    [Key(1)] public DateTimeOffset NotBefore { get; init; }

    /// <summary>For backoff: the slot's consecutive restarts without a stable run. A move keeps the count.</summary>
    [Key(2)] public int Failures { get; init; }

    /// <summary>The restarts that count against the policy's attempts, within its window, newest last.</summary>
    [Key(3)] public ImmutableArray<DateTimeOffset> Attempts { get; init; } = [];

    /// <summary>When a new task of the slot last failed while an update was under way; null when none did.</summary>
    [Key(4)] public DateTimeOffset? UpdateFailedAt { get; init; }

    /// <summary>For jobs: how many of the slot's tasks have failed earlier in this run. 0 for services.</summary>
    [Key(5)] public int Failed { get; init; }

    /// <summary>In an ordered service: the replaced task was still waiting for the lower slots.</summary>
    [Key(6)] public bool IsFirstStart { get; init; }

    /// <summary>In an update: the TCP ports on which the slot's last task of an earlier version listened.</summary>
    [Key(7)] public ImmutableArray<int> PredecessorPorts { get; init; } = [];
}
