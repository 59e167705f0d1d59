using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

public sealed record ServiceDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }

    public ServiceSpecDto Spec { get; set; } = new();

    public ServiceSpecDto? PreviousSpec { get; set; }

    public EndpointDto Endpoint { get; set; } = new();

    public UpdateStatusDto? UpdateStatus { get; set; }

    /// <summary>Only in lists requested with <c>status=true</c>.</summary>
    public ServiceStatusDto? ServiceStatus { get; set; }

    public JobStatusDto? JobStatus { get; set; }

    /// <summary>Not in Docker's API; absent unless the service is a one-shot.</summary>
    public OneShotDto? OneShot { get; set; }

    /// <summary>Only with <c>rollout=true</c> and in the cluster watch stream.</summary>
    public RolloutDto? Rollout { get; set; }

    /// <summary>URLs of the service's domains; only if the gateway uses ports other than 80 and 443.</summary>
    [JsonPropertyName("URLs")]
    public IReadOnlyList<string>? Urls { get; set; }

    /// <summary>Only for a single service, with <c>insertDefaults=true</c>.</summary>
    public IReadOnlyList<DefaultDto>? Defaults { get; set; }

    /// <summary>The desired task revision, to compare with <see cref="TaskRowDto.Revision"/>.
    /// Only in the cluster watch stream.</summary>
    public ulong? TemplateRevision { get; set; }

    /// <summary>Why the caller may neither change the service nor enter its tasks, despite a role that allows this for
    /// others. Only in the cluster watch stream.</summary>
    public string? Denied { get; set; }
}

/// <summary>A default that applies to a service, but that Swarm mode does not have.</summary>
public sealed record DefaultDto
{
    /// <summary>The flag that overrides the default, if there is one: <c>--stop-grace-period</c>.</summary>
    public string Setting { get; set; } = "";

    public string Value { get; set; } = "";

    public string Reason { get; set; } = "";
}

public sealed record EndpointDto
{
    [JsonIgnore(Condition = Never)]
    public EndpointSpecDto? Spec { get; set; }

    public IReadOnlyList<PortConfigDto>? Ports { get; set; }

    [JsonPropertyName("VirtualIPs")]
    public IReadOnlyList<VirtualIpDto>? VirtualIps { get; set; }
}

public sealed record VirtualIpDto
{
    [JsonPropertyName("NetworkID")]
    public string? NetworkId { get; set; }

    /// <summary>Address and prefix length, <c>10.0.1.7/24</c>.</summary>
    public string? Addr { get; set; }
}

public sealed record UpdateStatusDto
{
    public const string Held = "held";
    public const string CanaryAnalysis = "canary_analysis";
    public const string CanaryPromoted = "canary_promoted";
    public const string Unverified = "unverified";

    /// <summary>updating, paused, completed, rollback_started, rollback_paused or rollback_completed.</summary>
    public string? State { get; set; }

    public DateTimeOffset? StartedAt { get; set; }

    public DateTimeOffset? CompletedAt { get; set; }

    public string? Message { get; set; }

    /// <summary>Not in Docker's API: the kind of message, as one of this record's constants, or absent.</summary>
    public string? Code { get; set; }

    /// <summary>The number of canary tasks, if the update is paused for the canary and not by a failure.</summary>
    public int? Canary { get; set; }
}

/// <summary>Not in Docker's API: the managers' verdict on the last change of a service.</summary>
public sealed record RolloutDto
{
    public const string Pending = "pending";
    public const string Ready = "ready";
    public const string AwaitsPromotion = "awaits_promotion";
    public const string Failed = "failed";

    public const string Verifying = "verifying";
    public const string Monitoring = "monitoring";
    public const string Scaling = "scaling";
    public const string Paused = "paused";
    public const string CrashLoop = "crash_loop";

    /// <summary>pending, ready, awaits_promotion or failed.</summary>
    public string State { get; set; } = "";

    /// <summary>May qualify the state. For pending: verifying, or monitoring if only a stated monitor period remains.
    /// For awaits_promotion: scaling. For failed: paused or crash_loop.</summary>
    public string? Code { get; set; }

    public string? Message { get; set; }
}

public sealed record ServiceStatusDto
{
    public ulong RunningTasks { get; set; }

    public ulong DesiredTasks { get; set; }

    public ulong CompletedTasks { get; set; }

    /// <summary>The images of running tasks that differ from the spec's, as after a failed update; absent if none.
    /// </summary>
    public IReadOnlyList<string>? EarlierImages { get; set; }
}

public sealed record JobStatusDto
{
    public ObjectVersionDto JobIteration { get; set; } = new();

    public DateTimeOffset LastExecution { get; set; }

    public DateTimeOffset? NextExecution { get; set; }

    /// <summary>Active and recently finished runs, oldest first.</summary>
    public IReadOnlyList<JobRunDto>? Runs { get; set; }
}

public sealed record JobRunDto
{
    /// <summary>The <see cref="JobStatusDto.JobIteration"/> of its tasks.</summary>
    public ulong Number { get; set; }

    public DateTimeOffset StartedAt { get; set; }

    /// <summary>The scheduled time of the run; absent for a manually started run.</summary>
    public DateTimeOffset? DueAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    /// <summary><c>open</c>, <c>complete</c>, <c>failed</c>, <c>stopped</c>.</summary>
    public string Outcome { get; set; } = "";

    public string? Message { get; set; }
}

public sealed record ServiceCreateResponseDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public IReadOnlyList<string>? Warnings { get; set; }
}

/// <summary>The body is mandatory: the client stops with EOF without one.</summary>
public sealed record ServiceUpdateResponseDto
{
    [JsonIgnore(Condition = Never)]
    public IReadOnlyList<string>? Warnings { get; set; }
}
