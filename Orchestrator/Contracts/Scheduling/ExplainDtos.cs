namespace Orchestrator.Contracts;

/// <summary>Explains a service's failing and pending tasks, and where its next task would be placed.</summary>
public sealed record ServiceExplanationDto
{
    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>The number of pending tasks of the explained revision.</summary>
    public int Waiting { get; set; }

    /// <summary>When the oldest pending task was created.</summary>
    public DateTimeOffset? WaitingSince { get; set; }

    /// <summary>The error of the oldest pending task; null before its first scheduling attempt.</summary>
    public string? Err { get; set; }

    public PlacementDecisionDto Next { get; set; } = new();

    /// <summary>The tasks with the most failures that have not recovered yet; null if there are none.</summary>
    public IReadOnlyList<FailingTaskDto>? Failing { get; set; }

    public int FailingTasks { get; set; }

    /// <summary>The first few tasks that an error keeps out of load balancing; null if there are none.</summary>
    public IReadOnlyList<UnreadyTaskDto>? Unready { get; set; }

    public int UnreadyTasks { get; set; }

    /// <summary>Nodes whose routing mesh cannot serve a port, as in a port conflict; null if there are none.</summary>
    public IReadOnlyList<ClosedPortsDto>? Closed { get; set; }

    /// <summary>Null if it has none.</summary>
    public IReadOnlyList<ProblemDto>? Problems { get; set; }

    /// <summary>Whether its domains work, and why not; null if it has none.</summary>
    public IReadOnlyList<FindingDto>? Domains { get; set; }

    /// <summary>Null unless the service is autoscaled.</summary>
    public AutoscalingDto? Autoscaling { get; set; }
}

public sealed record FailingTaskDto
{
    /// <summary>The last failed task; null if it is no longer in the task history.</summary>
    [JsonPropertyName("TaskID")]
    public string? TaskId { get; set; }

    public string Name { get; set; } = "";

    /// <summary>The state of the slot's current task.</summary>
    public string State { get; set; } = "";

    /// <summary>The number of consecutive failures.</summary>
    public int Times { get; set; }

    /// <summary>When the most recent failure occurred.</summary>
    public DateTimeOffset? Since { get; set; }

    public string? Node { get; set; }

    public string? Err { get; set; }

    /// <summary>When the replacement may start, possibly in the past; null without an automatic restart.</summary>
    public DateTimeOffset? Again { get; set; }
}

public sealed record UnreadyTaskDto
{
    public string Name { get; set; } = "";

    public string Err { get; set; } = "";
}

public sealed record ClosedPortsDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>The port conflict, such as <c>tcp/80 nginx (812)</c>, or why the node supports no networks.</summary>
    public string Why { get; set; } = "";
}

public sealed record TaskExplanationDto
{
    [JsonPropertyName("TaskID")]
    public string TaskId { get; set; } = "";

    public string Name { get; set; } = "";

    public string State { get; set; } = "";

    public string DesiredState { get; set; } = "";

    public DateTimeOffset Since { get; set; }

    public string? Err { get; set; }

    /// <summary>The task's node, and whether that node still fits the task; null until the task is assigned.</summary>
    public NodeVerdictDto? Node { get; set; }

    public PlacementDecisionDto? Next { get; set; }

    /// <summary>Set if the task or its predecessor in the slot has failed; null once it runs stably.</summary>
    public FailingTaskDto? Failing { get; set; }
}
