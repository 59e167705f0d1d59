namespace Orchestrator.Core.Model;

/// <summary>A manager's request for logs to the leader, which holds all agent sessions. A complete response ends with
/// <see cref="LogEnd"/>.</summary>
[MessagePackObject]
public sealed record TaskLogsRequest
{
    [Key(0)] public ImmutableArray<NodeTasks> Nodes { get; init; } = [];

    [Key(1)] public LogOptions Options { get; init; } = new();
}

[MessagePackObject]
public sealed record NodeTasks
{
    [Key(0)] public required NodeId NodeId { get; init; }

    [Key(1)] public ImmutableArray<TaskId> Tasks { get; init; } = [];
}
