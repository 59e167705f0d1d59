using Orchestrator.Core.Names;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record TaskStatus
{
    // To save memory, the time is stored as ticks, and rarely set fields are in a shared object.
    private readonly long _ticks;
    private readonly RareFields _rare = RareFields.None;

    [Key(0)] public TaskState State { get; init; }

    /// <summary>When the state was observed, by the clock of the observer.</summary>
    [Key(1)] public DateTimeOffset Timestamp { get => new(_ticks, TimeSpan.Zero); init => _ticks = value.UtcTicks; }

    [Key(2)] public string Message { get; init; } = "";

    /// <summary>Why the task is stuck or has failed; otherwise empty.</summary>
    [Key(3)] public string Error
    {
        get => _rare.Error;
        init => _rare = value == Error ? _rare : _rare with { Error = value };
    }

    [Key(4)] public ContainerStatus? Container { get; init; }

    /// <summary>Host-mode ports with the numbers that are actually bound.</summary>
    [Key(5)] public ImmutableArray<PortConfig> Ports
    {
        get => _rare.Ports;
        init => _rare = IsSame(value, Ports) ? _rare : _rare with { Ports = value };
    }

    /// <summary>Information for users that is not an error, such as which image the task got; may be empty.</summary>
    [Key(6)] public string Notice
    {
        get => _rare.Notice;
        init => _rare = value == Notice ? _rare : _rare with { Notice = value };
    }

    /// <summary>The container ports found for an HTTP route that declares no port; null if there are none.</summary>
    [Key(7)] public DetectedPorts? Detected
    {
        get => _rare.Detected;
        init => _rare = value == Detected ? _rare : _rare with { Detected = value };
    }

    /// <summary>In the order of <see cref="PodSpec.Containers"/>.</summary>
    [Key(8)] public ImmutableArray<PodContainerStatus> Containers
    {
        get => _rare.Containers;
        init => _rare = IsSame(value, Containers) ? _rare : _rare with { Containers = value };
    }

    /// <summary>The last stop for a volume backup, restore or move. Every later status keeps it.</summary>
    [Key(9)] public SuspensionStatus? Suspension
    {
        get => _rare.Suspension;
        init => _rare = value == Suspension ? _rare : _rare with { Suspension = value };
    }

    /// <summary>Exits of the main container that led to an <see cref="Assignment.InPlaceRestart"/>.</summary>
    [Key(10)] public int Restarts
    {
        get => _rare.Restarts;
        init => _rare = value == Restarts ? _rare : _rare with { Restarts = value };
    }

    // Key 11 is in stored records, and must not be used again.

    /// <summary>True after a suspension or an exit that is restarted in place, until the task is ready again.</summary>
    [Key(12)] public bool IsRestarting { get; init; }

    /// <summary>The task passes the role probe, which finds a database's primary. Several tasks may pass it at once,
    /// and the value is outdated if the node is lost.</summary>
    [Key(13)] public bool IsPrimary { get; init; }

    /// <summary>Null in older records and from outdated nodes. Use <see cref="Details"/>.</summary>
    [Key(14)] public TaskError? StoredDetails
    {
        get => _rare.Details;
        init => _rare = value == StoredDetails ? _rare : _rare with { Details = value };
    }

    /// <summary>How Kubernetes' <c>minReadySeconds</c> is enforced for the task. Use <see cref="MinReady"/>.</summary>
    [Key(15)] public MinReadyKind StoredMinReady
    {
        get => _rare.MinReady;
        init => _rare = value == StoredMinReady ? _rare : _rare with { MinReady = value };
    }

    /// <summary>Files uploaded with the stack were not copied into a volume, which the notice names.</summary>
    [Key(16)] public bool HasUnappliedUploads { get; init; }

    /// <summary>The task's shutdown waits for a slow HTTP request. It can serve other requests meanwhile.</summary>
    [Key(17)] public bool AwaitsLongRequest { get; init; }

    /// <summary>When the kernel killed a process for lack of memory. It outlasts a restart in place.</summary>
    [Key(18)] public DateTimeOffset? OutOfMemoryAt
    {
        get => _rare.OutOfMemoryAt;
        init => _rare = value == OutOfMemoryAt ? _rare : _rare with { OutOfMemoryAt = value };
    }

    /// <summary>The default claim that the leader has derived from the main container's <see cref="Facts"/>, from
    /// Ready on, or that an older node has reported. Null if the container is no database.</summary>
    [Key(19)] public WriterClaim? Claim
    {
        get => _rare.Claim;
        init => _rare = value == Claim ? _rare : _rare with { Claim = value };
    }

    /// <summary>The program has exited with 0 after a signal through its engine, as from <c>docker stop</c>.</summary>
    [Key(20)] public bool WasSignaled { get; init; }

    /// <summary>The volumes without a name that were created for the task, except at temporary paths.</summary>
    [Key(22)] public ImmutableArray<ImageVolume> Volumes
    {
        get => _rare.Volumes;
        init => _rare = IsSame(value, Volumes) ? _rare : _rare with { Volumes = value };
    }

    /// <summary>The method and route of the first request that the task's Docker socket refused; usually empty.
    /// </summary>
    [Key(23)] public string RefusedRequest
    {
        get => _rare.RefusedRequest;
        init => _rare = value == RefusedRequest ? _rare : _rare with { RefusedRequest = value };
    }

    /// <summary>Of the main container and the sidecars. Empty in a stored status.</summary>
    [Key(24)] public ImmutableArray<ContainerFacts> Facts
    {
        get => _rare.Facts;
        init => _rare = IsSame(value, Facts) ? _rare : _rare with { Facts = value };
    }

    /// <summary>The structured error. Without <see cref="StoredDetails"/>, it is parsed from the text.</summary>
    public TaskError Details => Error.Length == 0 ? TaskError.Other : StoredDetails ?? StoredMessages.DetailsOf(this);

    public MinReadyKind MinReady =>
        StoredMinReady == MinReadyKind.None ? StoredMessages.MinReadyOf(this) : StoredMinReady;

    /// <summary>The task has run, but its node has not confirmed the end of its min-ready period. Until then, the task
    /// that it replaces keeps running as a fallback.</summary>
    public bool AwaitsMinReady => StoredMinReady == MinReadyKind.WithFallback;

    /// <summary>Unlike <see cref="State"/>, this goes back to Starting while the task restarts.</summary>
    public TaskState CurrentState => IsRestarting && State == TaskState.Running ? TaskState.Starting : State;

    /// <summary>The task may receive connections. A running task with an error is unready or about to stop.</summary>
    public bool IsServing => State == TaskState.Running && Error.Length == 0;

    public TaskStatus WithError(string error, TaskError? details = null) =>
        this with { Error = error, StoredDetails = error.Length == 0 ? null : details ?? TaskError.Other };

    /// <summary>Whether the error is that the runtime could not mount this host path, or one within it.</summary>
    public bool CannotMount(string path) => StoredDetails is { HostPath: var rejected }
        ? MountSources.Overlap(path, rejected)
        : StoredMessages.CannotMount(this, path);

    /// <summary>Immutable arrays compare by reference, so this also treats all empty arrays as equal.</summary>
    private static bool IsSame<T>(ImmutableArray<T> first, ImmutableArray<T> other) =>
        first == other || (first.IsDefaultOrEmpty && other.IsDefaultOrEmpty);

    private sealed record RareFields(
        string Error, ImmutableArray<PortConfig> Ports, string Notice, DetectedPorts? Detected,
        ImmutableArray<PodContainerStatus> Containers, SuspensionStatus? Suspension, int Restarts,
        ImmutableArray<ImageVolume> Volumes, ImmutableArray<ContainerFacts> Facts, TaskError? Details = null,
        MinReadyKind MinReady = MinReadyKind.None, DateTimeOffset? OutOfMemoryAt = null, WriterClaim? Claim = null,
        string RefusedRequest = "")
    {
        public static readonly RareFields None = new("", [], "", null, [], null, 0, [], []);
    }
}

[MessagePackObject]
public sealed record ContainerStatus
{
    public const int SigkillExitCode = 128 + 9;

    /// <summary>Docker: 64 hex characters. Processes: the task id.</summary>
    [Key(0)] public string ContainerId { get; init; } = "";

    /// <summary>0 when not running or not known.</summary>
    [Key(1)] public int Pid { get; init; }

    /// <summary>null while it runs, and when the exit code cannot be known.</summary>
    [Key(2)] public int? ExitCode { get; init; }

    /// <summary>The container has the <see cref="Assignment.StableHostname"/>.</summary>
    [Key(3)] public bool HasStableHostname { get; init; }
}
