namespace Orchestrator.Contracts;

/// <summary>A service's or node's usage. Value i covers one step from Start + i × StepSeconds; null is a gap.</summary>
public sealed record UsageHistoryDto
{
    public DateTimeOffset Start { get; set; }

    public int StepSeconds { get; set; }

    /// <summary>In cores.</summary>
    [JsonPropertyName("CPU")]
    public IReadOnlyList<double?> Cpu { get; set; } = [];

    /// <summary>In bytes.</summary>
    public IReadOnlyList<double?> Memory { get; set; } = [];

    /// <summary>In bytes per second.</summary>
    public IReadOnlyList<double?> NetworkIn { get; set; } = [];

    public IReadOnlyList<double?> NetworkOut { get; set; } = [];

    /// <summary>Per second.</summary>
    public IReadOnlyList<double?> Requests { get; set; } = [];

    /// <summary>Responses with a status of 5xx, per second. Only for a service that uses the proxy.</summary>
    public IReadOnlyList<double?>? Errors { get; set; }

    /// <summary>The 95th percentile of the time to the response headers; null in a step without requests.</summary>
    public IReadOnlyList<double?>? P95Ms { get; set; }

    public IReadOnlyList<double?> Tasks { get; set; } = [];

    /// <summary>The largest sample of any one task. The peaks and the annotations are absent for a node.</summary>
    [JsonPropertyName("PeakTaskCPU")]
    public IReadOnlyList<double?>? PeakTaskCpu { get; set; }

    public IReadOnlyList<double?>? PeakTaskMemory { get; set; }

    /// <summary>Chart annotations for deployments and scaling. Oldest first, at most one for each step.</summary>
    public IReadOnlyList<UsageMarkDto>? Marks { get; set; }

    /// <summary>The CPU and memory now reserved by one task of the service, or by all tasks on the node.</summary>
    public AmountsDto Reserved { get; set; } = new();

    /// <summary>The present limits of one task of the service, or the node's capacity.</summary>
    public AmountsDto Limit { get; set; } = new();
}

/// <summary>A chart annotation: the deployments and the scaling of a service during one step.</summary>
public sealed record UsageMarkDto
{
    /// <summary>The time of the last change.</summary>
    public DateTimeOffset Time { get; set; }

    public int Deployments { get; set; }

    public ulong? Revision { get; set; }

    public int Scalings { get; set; }

    /// <summary>Before the first scaling.</summary>
    public ulong? FromReplicas { get; set; }

    /// <summary>After the last scaling.</summary>
    public ulong? ToReplicas { get; set; }
}

/// <summary>Proposed reservations and limits for one task of a service.</summary>
public sealed record RecommendationDto
{
    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>The time for which running tasks were sampled.</summary>
    public long ObservedSeconds { get; set; }

    /// <summary>There is less than a day of data.</summary>
    public bool Provisional { get; set; }

    /// <summary>The 90th percentile of the busiest task's CPU use, and of the daily peaks of memory.</summary>
    public AmountsDto Typical { get; set; } = new();

    public AmountsDto Peak { get; set; } = new();

    public TaskSizingDto Current { get; set; } = new();

    /// <summary>Absent if there is too little data.</summary>
    public TaskSizingDto? Proposed { get; set; }

    /// <summary>Why the proposal must not be applied; absent if it may be.</summary>
    public string? Obstacle { get; set; }

    public IReadOnlyList<string> Notes { get; set; } = [];
}

/// <summary>The CPU and memory settings of one task. A value of 0 means no reservation, or no limit.</summary>
public sealed record TaskSizingDto
{
    public AmountsDto Reservations { get; set; } = new();

    public AmountsDto Limits { get; set; } = new();
}

[JsonSerializable(typeof(UsageHistoryDto))]
[JsonSerializable(typeof(IReadOnlyList<RecommendationDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class UsageHistoryJson : JsonSerializerContext
{
    public static UsageHistoryJson Wire { get; } = new(WireJson.CopyOptions());
}
