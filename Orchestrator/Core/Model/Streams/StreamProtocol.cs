namespace Orchestrator.Core.Model;

/// <summary>Tells an agent with <see cref="AgentHello.SupportsStreams"/> to dial a manager. May be repeated.</summary>
[MessagePackObject]
public sealed record DialBackMessage : ManagerMessage
{
    [Key(0)] public required string StreamId { get; init; }

    /// <summary><c>ip:port</c>; empty for the manager that sends the dial-back.</summary>
    [Key(1)] public string Manager { get; init; } = "";
}

/// <summary>Requests that the leader, which holds the agents' sessions, deliver a dial-back.</summary>
[MessagePackObject]
public sealed record DialBackRequest
{
    [Key(0)] public required NodeId NodeId { get; init; }

    [Key(1)] public required DialBackMessage DialBack { get; init; }
}

[MessagePackObject]
public sealed record DialBackResponse
{
    [Key(0)] public DialBackOutcome Outcome { get; init; }
}

public enum DialBackOutcome
{
    /// <summary>There is no leader, or it did not respond. A retry may succeed.</summary>
    NoLeader = 0,

    Sent = 1,

    /// <summary>The node has no session yet, as after an election. A retry may succeed.</summary>
    NoSession = 2,

    NodeDown = 3,

    /// <summary>The node is outdated, and lacks <see cref="AgentHello.SupportsStreams"/>.</summary>
    Unsupported = 4,
}

/// <summary>The manager's first frame on a stream. It selects the agent's handler.</summary>
[UnionTag(typeof(LogStreamRequest), 0)]
[UnionTag(typeof(StatsStreamRequest), 1)]
[UnionTag(typeof(EngineStreamRequest), 2)]
[UnionTag(typeof(ExecStreamRequest), 3)]
[UnionTag(typeof(CopyStreamRequest), 4)]
[UnionTag(typeof(PortStreamRequest), 5)]
[UnionTag(typeof(ImageStreamRequest), 6)]
[UnionTag(typeof(AuditStreamRequest), 7)]
[UnionTag(typeof(TrafficStreamRequest), 8)]
[UnionTag(typeof(AccessLogStreamRequest), 9)]
[UnionTag(typeof(VolumeTransferStreamRequest), 10)]
[UnionTag(typeof(ResticStreamRequest), 11)]
[UnionTag(typeof(PluginStreamRequest), 12)]
[UnionTag(typeof(DataPathStreamRequest), 13)]
[UnionTag(typeof(PathStreamRequest), 14)]
[UnionTag(typeof(UploadStreamRequest), 15)]
[UnionTag(typeof(TestServerStreamRequest), 16)]
[UnionTag(typeof(ImageFilesStreamRequest), 17)]
public abstract record StreamRequest;

/// <summary>The agent's first frame on a stream.</summary>
[MessagePackObject]
public sealed record StreamResponse
{
    /// <summary>Why the agent refuses the request; empty when it accepts.</summary>
    [Key(0)] public string Error { get; init; } = "";
}

/// <summary>The agent sends <see cref="LogMessage"/> frames.</summary>
[MessagePackObject]
public sealed record LogStreamRequest : StreamRequest
{
    [Key(0)] public ImmutableArray<TaskId> Tasks { get; init; } = [];

    [Key(1)] public LogOptions Options { get; init; } = new();
}

/// <summary>The stream is a connection to the socket of the node's Docker engine.</summary>
[MessagePackObject]
public sealed record EngineStreamRequest : StreamRequest;

/// <summary>The agent sends one <see cref="TaskStats"/> frame for each task that it can measure.</summary>
[MessagePackObject]
public sealed record StatsStreamRequest : StreamRequest
{
    [Key(0)] public ImmutableArray<TaskId> Tasks { get; init; } = [];
}

[MessagePackObject]
public sealed record TaskStats
{
    [Key(0)] public required TaskId TaskId { get; init; }

    /// <summary>By the clock of the task's node.</summary>
    [Key(1)] public DateTimeOffset ReadAt { get; init; }

    [Key(2)] public ContainerStats Stats { get; init; } = new();
}
