using System.Text;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>A message from an agent on its session stream. One record per frame.</summary>
[UnionTag(typeof(AgentHello), 0)]
[UnionTag(typeof(AgentHeartbeat), 1)]
[UnionTag(typeof(AgentStatusReport), 2)]
[UnionTag(typeof(AgentDescription), 3)]
[UnionTag(typeof(NetworkAck), 4)]
[UnionTag(typeof(UsageReport), 5)]
[UnionTag(typeof(ActivationRequest), 6)] // requests a scale-up from zero
[UnionTag(typeof(StatusConfirmation), 7)]
public abstract record AgentMessage;

[MessagePackObject]
public sealed record AgentHello : AgentMessage
{
    [Key(0)] public NodeDescription Description { get; init; } = new();

    /// <summary>Secrets and configs that the agent has from an earlier session, and need not receive again.</summary>
    [Key(1)] public ImmutableArray<FileId> Files { get; init; } = [];

    /// <summary>The agent can open a log or exec stream on request, by a <see cref="DialBackMessage"/>.</summary>
    [Key(2)] public bool SupportsStreams { get; init; }

    /// <summary>Null if the agent cannot rotate the CA. A change starts a new session.</summary>
    [Key(3)] public NodeTls? Tls { get; init; }

    /// <summary>The agent responds to a <see cref="StatusRequest"/>.</summary>
    [Key(4)] public bool ConfirmsStatuses { get; init; }
}

[MessagePackObject]
public sealed record AgentHeartbeat : AgentMessage;

[MessagePackObject]
public sealed record AgentStatusReport : AgentMessage
{
    /// <summary>Increases within a session. <see cref="StatusAck"/> acknowledges the last durable one.</summary>
    [Key(0)] public ulong Number { get; init; }

    [Key(1)] public ImmutableArray<TaskStatusUpdate> Updates { get; init; } = [];
}

[MessagePackObject]
public sealed record TaskStatusUpdate
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public required TaskStatus Status { get; init; }
}

[MessagePackObject]
public sealed record AgentDescription : AgentMessage
{
    [Key(0)] public NodeDescription Description { get; init; } = new();
}

/// <summary>A message from the leader on an agent's session stream. Tags 3 and 4 are reserved.</summary>
[UnionTag(typeof(SessionSettings), 0)]
[UnionTag(typeof(AssignmentSet), 1)]
[UnionTag(typeof(StatusAck), 2)]
[UnionTag(typeof(NodeRemoved), 5)]
[UnionTag(typeof(NetworkUpdate), 6)]
[UnionTag(typeof(SecretOrConfigSet), 7)]
[UnionTag(typeof(VolumeRemovalSet), 8)]
[UnionTag(typeof(DialBackMessage), 9)]
[UnionTag(typeof(TaskTokenSet), 10)]
[UnionTag(typeof(PluginSet), 11)]
[UnionTag(typeof(StatusRequest), 12)]
public abstract record ManagerMessage;

/// <summary>First frame of a session, and again whenever something in it changes.</summary>
[MessagePackObject]
public sealed record SessionSettings : ManagerMessage
{
    [Key(0)] public TimeSpan HeartbeatPeriod { get; init; } = Defaults.HeartbeatPeriod;

    /// <summary>Every manager's <c>ip:port</c>, for the next connection.</summary>
    [Key(1)] public ImmutableArray<string> Managers { get; init; } = [];

    /// <summary>The node's desired role; null if unspecified. A certificate of another role must be renewed.</summary>
    [Key(2)] public NodeRole? Role { get; init; }

    /// <summary>Identifies the Raft group; changes after a restore or a forced recovery. 0 if unspecified.</summary>
    [Key(3)] public ulong Incarnation { get; init; }

    /// <summary>The leader's Raft term. Within an incarnation, a leader with a lower term is stale.</summary>
    [Key(4)] public ulong Term { get; init; }

    /// <summary>Null in a cluster whose CA was never rotated.</summary>
    [Key(5)] public TrustSettings? Trust { get; init; }

    /// <summary>The interval between usage reports.</summary>
    [Key(6)] public TimeSpan UsagePeriod { get; init; }

    /// <summary>What the node sends to each of the <see cref="Managers"/>.</summary>
    [Key(7)] public ArchiveMode Archive { get; init; }
}

/// <summary>The node's tasks: a <see cref="Complete"/> set, or a delta against the set numbered
/// <see cref="AppliesTo"/>. After a lost frame, the numbers differ, so the agent reconnects for a full set.</summary>
[MessagePackObject]
public sealed record AssignmentSet : ManagerMessage
{
    [Key(0)] public bool Complete { get; init; }

    [Key(1)] public ulong AppliesTo { get; init; }

    [Key(2)] public ulong Number { get; init; }

    [Key(3)] public ImmutableArray<Assignment> Put { get; init; } = [];

    [Key(4)] public ImmutableArray<TaskId> Removed { get; init; } = [];

    /// <param name="last">the number of the last set received in the session; 0 if none</param>
    public bool Follows(ulong last) => Complete || (last > 0 && AppliesTo == last);
}

/// <summary>Everything that a node needs to run one task.</summary>
[MessagePackObject]
public sealed record Assignment
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public required ServiceId ServiceId { get; init; }

    [Key(2)] public string ServiceName { get; init; } = "";

    [Key(3)] public ImmutableSortedDictionary<string, string> ServiceLabels { get; init; } = StringMap.Empty;

    [Key(4)] public int Slot { get; init; }

    [Key(5)] public required NodeId NodeId { get; init; }

    /// <summary>Wait in <see cref="TaskState.Ready"/>, advance to <see cref="TaskState.Running"/>, or stop.</summary>
    [Key(6)] public TaskState Desired { get; init; }

    /// <summary>The status stored by the managers. The agent reports only newer ones.</summary>
    [Key(7)] public TaskStatus StoredStatus { get; init; } = new();

    [Key(8)] public required TaskTemplate Template { get; init; }

    [Key(9)] public ImmutableArray<PortConfig> HostPorts { get; init; } = [];

    /// <summary>A secret: never logged. Sent only until the container exists.</summary>
    [Key(10)] public string RegistryAuth { get; init; } = "";

    [Key(11)] public ImmutableArray<GenericResource> Allocated { get; init; } = [];

    [Key(12)] public ImmutableArray<SharedTask> Shared { get; init; } = [];

    /// <summary>The first network provides outbound access, if any does.</summary>
    [Key(13)] public ImmutableArray<AssignedNetwork> Networks { get; init; } = [];

    /// <summary>One of <see cref="NodeNetworks"/>, if requested.</summary>
    [Key(14)] public string NodeNetwork { get; init; } = "";

    /// <summary>The routing mesh ports. They are not bound on the task's host.</summary>
    [Key(15)] public ImmutableArray<PortConfig> IngressPorts { get; init; } = [];

    [Key(16)] public PullPolicy Pull { get; init; }

    /// <summary>Volumes that hold data: the task does not start if one is missing.</summary>
    [Key(17)] public ImmutableArray<VolumeReference> RequiredVolumes { get; init; } = [];

    [Key(18)] public string Namespace { get; init; } = "";

    [Key(19)] public HostRestrictions Restrictions { get; init; }

    /// <summary>Unlike most fields, it can change while the task runs.</summary>
    [Key(20)] public PortDetection PortDetection { get; init; }

    /// <summary>The ports that the HTTP proxy routes to. A starting task must first listen on them.</summary>
    [Key(21)] public ImmutableArray<int> HttpPorts { get; init; } = [];

    [Key(22)] public string NodeAddress { get; init; } = "";

    /// <summary>Set while the running task is to be suspended. The node resumes it when this becomes null.</summary>
    [Key(23)] public Suspension? Suspension { get; init; }

    /// <summary>Other nodes may still send connections to the task, so a new suspension must not begin yet.</summary>
    [Key(24)] public bool DefersSuspension { get; init; }

    /// <summary>The policy for restarting the main container without ending the task; null for never.</summary>
    [Key(25)] public RestartPolicy? InPlaceRestart { get; init; }

    /// <summary>Like Kubernetes' <c>minReadySeconds</c>. If not null, the task counts as running only after it has
    /// listened on its HTTP ports and been ready for this long. It can change while the task starts.</summary>
    [Key(26)] public TimeSpan? MinReady { get; init; }

    [Key(27)] public TaskId? StartsAfter { get; init; }

    /// <summary>The leader responds to requests for images that the node cannot pull.</summary>
    [Key(28)] public bool OffersPeerImages { get; init; }

    /// <summary>A database dump will be loaded, so the task counts as running only once it listens on a port of its
    /// image. While a database initializes, a temporary server passes health checks but listens only locally.</summary>
    [Key(29)] public bool MustListen { get; init; }

    /// <summary>The old tasks keep running as fallbacks during the <see cref="MinReady"/> period. This task therefore
    /// need not wait for that period: it counts as running once it has passed a health check or probe.</summary>
    [Key(30)] public bool HasFallback { get; init; }

    /// <summary>The ports on which the service's other replicas listen. A task without a health check waits for those
    /// that its image exposes.</summary>
    [Key(31)] public ImmutableArray<int> PeerPorts { get; init; } = [];

    /// <summary>The task also waits for containers outside the cluster that write to these mounts. Null in older
    /// saved assignments.</summary>
    [Key(32)] public ImmutableArray<WriterClaim>? Claims { get; init; }

    /// <summary>The host name if the task keeps data, which may depend on its image; empty for none.</summary>
    [Key(33)] public string StableHostname { get; init; } = "";

    [Key(34)] public StartGrace? StartGrace { get; init; }

    /// <summary>What the task writes to an image's <c>VOLUME</c> stays with its replica.</summary>
    [Key(35)] public bool KeepsImageVolumes { get; init; }

    /// <summary>Without a stated mode, a read-only mount of the Docker socket refuses changes.</summary>
    [Key(36)] public bool RestrictsSockets { get; init; }

    /// <inheritdoc cref="RoutedTask.BlocksMetadata"/>
    [Key(37)] public bool BlocksMetadata { get; init; }

    /// <summary>A task without a health check must listen on one of these, if any of them still gets traffic.</summary>
    [Key(38)] public ImmutableArray<int> PredecessorPorts { get; init; } = [];

    /// <summary>A task without a health check must listen there. Null without a domain. It can change while the task
    /// runs.</summary>
    [Key(39)] public DomainTarget? DomainTarget { get; init; }

    /// <summary>With the values that labels state. Null from a leader that sends none: use <see cref="Data"/>.
    /// </summary>
    [Key(40)] public DataValues? SentData { get; init; }

    /// <summary>The status also lists the unnamed volumes that the spec states. A leader of the previous release would
    /// take them for an image's.</summary>
    [Key(41)] public bool ReportsStatedVolumes { get; init; }

    public DataValues Data => SentData ?? UnstoredMounts.Of(new() { Name = "", Template = Template }, new());

    /// <inheritdoc cref="DataValues.OfUnnamed"/>
    public bool KeepsImageVolumeAt(string container, string path) =>
        KeepsImageVolumes && Data.OfUnnamed(container, path).Backing == Backing.Managed;

    /// <summary><c>service.slot.taskid</c>, or <c>service.nodeid.taskid</c> for slot 0.</summary>
    public string TaskName => $"{ServiceName}.{(Slot == 0 ? NodeId.Value : Slot)}.{TaskId}";
}

/// <summary>A delta of the secrets and configs that the node's tasks need. It is sent before the tasks, and only to
/// agents that report the capability <see cref="AgentCapabilities.TaskFiles"/>.</summary>
[MessagePackObject]
public sealed record SecretOrConfigSet : ManagerMessage
{
    [Key(0)] public ImmutableArray<SecretOrConfigContent> Put { get; init; } = [];

    [Key(1)] public ImmutableArray<FileId> Removed { get; init; } = [];

    /// <summary>Sent after their tasks.</summary>
    [Key(2)] public ImmutableArray<ProvidedSecret> Provided { get; init; } = [];
}

/// <summary>The content of a secret or config: never logged, and kept in memory only.</summary>
[MessagePackObject]
public sealed record SecretOrConfigContent
{
    [Key(0)] public required FileId Id { get; init; }

    [Key(1)] public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>The data holds templates, which are filled in for each task.</summary>
    [Key(2)] public bool IsTemplate { get; init; }

    /// <summary>If not empty, the name of a plugin: there is no data, and each task gets its own value.</summary>
    [Key(3)] public string Driver { get; init; } = "";
}

/// <summary>Every report up to this number is durable; the agent may forget those statuses.</summary>
[MessagePackObject]
public sealed record StatusAck : ManagerMessage
{
    [Key(0)] public ulong Number { get; init; }
}

/// <summary>Requests a <see cref="StatusConfirmation"/>. A session has at most one open request, and the first one
/// follows the complete <see cref="AssignmentSet"/>.</summary>
[MessagePackObject]
public sealed record StatusRequest : ManagerMessage;

/// <summary>Every status that the agent had when the <see cref="StatusRequest"/> arrived is acknowledged.</summary>
[MessagePackObject]
public sealed record StatusConfirmation : AgentMessage;

/// <summary>The node was removed from the cluster: stop every task, forget the cluster.</summary>
[MessagePackObject]
public sealed record NodeRemoved : ManagerMessage;

[MessagePackObject]
public sealed record LogOptions
{
    [Key(0)] public bool Stdout { get; init; } = true;

    [Key(1)] public bool Stderr { get; init; } = true;

    [Key(2)] public bool Follow { get; init; }

    /// <summary>Inclusive.</summary>
    [Key(3)] public DateTimeOffset? Since { get; init; }

    /// <summary>Last lines of each task; -1 = all.</summary>
    [Key(4)] public int Tail { get; init; } = -1;

    // Key 5 is reserved.

    /// <summary>The init container or sidecar whose log to send. For a task without such a container, the agent sends
    /// the main container's log, so the manager must omit the tasks for which that would be the wrong log.</summary>
    [Key(6)] public string Container { get; init; } = "";

    [Key(7)] public bool AllContainers { get; init; }

    /// <summary>Later starts for single containers. An agent may ignore them, and send earlier lines too.</summary>
    [Key(8)] public ImmutableArray<LogResumePoint> ResumePoints { get; init; } = [];

    /// <summary>Probably few lines follow <see cref="Since"/>, so a runtime may look for it from the end.</summary>
    [Key(9)] public bool IsNearEnd { get; init; }

    public bool SelectsContainers => AllContainers || Container.Length > 0;

    /// <param name="container">empty for the main container</param>
    public LogOptions For(TaskId task, string container) =>
        ResumePoints.FirstOrDefault(point => point.TaskId == task && point.Container == container) is { } resumed
            ? this with { Since = Since > resumed.Since ? Since : resumed.Since, IsNearEnd = true }
            : this;
}

[MessagePackObject]
public sealed record LogResumePoint
{
    [Key(0)] public required TaskId TaskId { get; init; }

    /// <summary>Empty for the main container.</summary>
    [Key(1)] public string Container { get; init; } = "";

    [Key(2)] public DateTimeOffset Since { get; init; }
}

public enum LogStream
{
    Stdout = 1,
    Stderr = 2,

    /// <summary>A message from swarmnet that explains why the log is incomplete.</summary>
    System = 3,
}

[UnionTag(typeof(LogLine), 0)]
[UnionTag(typeof(LogEnd), 1)]
public abstract record LogMessage;

/// <summary>A log line with its line break. A line over 64 KiB is sent as chunks of that size and the rest.</summary>
[MessagePackObject]
public sealed record LogLine : LogMessage
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public LogStream Stream { get; init; }

    [Key(2)] public DateTimeOffset Timestamp { get; init; }

    [Key(3)] public ReadOnlyMemory<byte> Text { get; init; }

    /// <summary>The init container or sidecar that wrote it; empty for the main container.</summary>
    [Key(4)] public string Container { get; init; } = "";

    /// <summary>A system line about lines that are lost for good. Unlike a failure, it fails no request.</summary>
    [Key(5)] public bool IsWarning { get; init; }

    /// <summary>A line that reports a gap in the log.</summary>
    public static LogLine Notice(TaskId task, string text, DateTimeOffset now) =>
        new() { TaskId = task, Stream = LogStream.System, Timestamp = now, Text = Encoding.UTF8.GetBytes(text + "\n") };
}

/// <summary>Marks the end of the requested logs. A stream that ends without it was interrupted.</summary>
[MessagePackObject]
public sealed record LogEnd : LogMessage;
