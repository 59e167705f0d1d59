using MessagePack;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>A log sink plugin's cursor in one container's log. It outlives the task, so gaps can be reported.</summary>
[MessagePackObject]
public sealed record SinkCursor
{
    [Key(0)] public required string Id { get; init; }

    /// <summary>The container's name in its pod. The main container has a name here too.</summary>
    [Key(1)] public string Name { get; init; } = "";

    [Key(2)] public string TaskId { get; init; } = "";

    [Key(3)] public string TaskName { get; init; } = "";

    [Key(4)] public string ServiceId { get; init; } = "";

    [Key(5)] public string ServiceName { get; init; } = "";

    [Key(6)] public string Namespace { get; init; } = "";

    [Key(7)] public string NodeId { get; init; } = "";

    /// <summary>Null until a line has been read.</summary>
    [Key(8)] public SinkPosition? Position { get; init; }

    /// <summary>Every line so far was read or reported as a gap, so removing the container needs no report.</summary>
    [Key(9)] public bool IsComplete { get; init; }

    /// <summary>Null unless the sink is the log archive.</summary>
    [Key(10)] public ArchiveSource? Archived { get; init; }

    /// <summary>The containers of a task that have started.</summary>
    /// <returns>each container with an opaque token that changes whenever its log may have grown after EOF</returns>
    internal static IEnumerable<(SinkCursor Container, string Phase)> Of(TaskRecord task)
    {
        var state = task.Status.State;
        if (task.ContainerId.Length > 0
            && (task.Started || state is TaskState.Running or TaskState.Complete or TaskState.Failed))
            yield return (
                Of(task.Assignment, task.ContainerId, PodOptions.MainName.Read(task.Assignment.ServiceLabels)),
                $"{state} {task.Status.Restarts} {task.Status.Suspension?.Number} {task.Status.Container?.Pid}");
        foreach (var other in task.Status.Containers)
            if (other is { ContainerId.Length: > 0, State: not PodContainerState.Waiting })
                yield return (
                    Of(task.Assignment, other.ContainerId, other.Name), $"{other.State} {other.Restarts}");
    }

    private static SinkCursor Of(Assignment task, string id, string name) => new()
    {
        Id = id,
        Name = name,
        TaskId = task.TaskId.Value,
        TaskName = task.TaskName,
        ServiceId = task.ServiceId.Value,
        ServiceName = task.ServiceName,
        Namespace = task.Namespace.Length > 0 ? task.Namespace : Namespaces.Default,
        NodeId = task.NodeId.Value,
    };
}

/// <summary>Identifies a log line by time, stream and number, because the runtimes provide no byte offsets.</summary>
/// <remarks>Times repeat within a stream, and are not ordered across stdout and stderr.</remarks>
[MessagePackObject]
public sealed record SinkPosition
{
    [Key(0)] public DateTimeOffset Time { get; init; }

    [Key(1)] public LogStream Stream { get; init; }

    /// <summary>Numbers the stream's lines with this timestamp, from 1. 0 is the position before the first.</summary>
    [Key(2)] public int Number { get; init; }
}

[MessagePackObject]
public sealed record SinkCheckpointFile
{
    [Key(0)] public ImmutableArray<SinkCursor> Containers { get; init; } = [];
}
