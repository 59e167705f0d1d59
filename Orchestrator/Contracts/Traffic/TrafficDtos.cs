namespace Orchestrator.Contracts;

/// <summary>The recent HTTP traffic to the services of one namespace, summed over all nodes.</summary>
public sealed record TrafficDto
{
    /// <summary>Every service with a domain or an HTTP port.</summary>
    public IReadOnlyList<ServiceTrafficDto> Services { get; set; } = [];

    /// <summary>The shortest time that a node's rates cover. It grows from 1 to 30 while a client polls. Absent if no
    /// node has counters.</summary>
    public double? WindowSeconds { get; set; }

    /// <summary>Names the nodes whose traffic is missing.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

public sealed record ServiceTrafficDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Name { get; set; } = "";

    public RequestRatesDto Rates { get; set; } = new();

    public IReadOnlyList<CallerTrafficDto> Callers { get; set; } = [];

    /// <summary>The names of the tasks that the circuit breaker of at least one node has ejected.</summary>
    public IReadOnlyList<string> EjectedTasks { get; set; } = [];
}

public sealed record CallerTrafficDto
{
    /// <summary>"gateway", "service" or "other" (containers, removed services and other namespaces together).</summary>
    public string Kind { get; set; } = "";

    /// <summary>The service's name; for the other kinds, the kind.</summary>
    public string Name { get; set; } = "";

    public RequestRatesDto Rates { get; set; } = new();
}

/// <summary>Per second, over the last 1 to 30 seconds.</summary>
public sealed record RequestRatesDto
{
    public double Requests { get; set; }

    /// <summary>Responses with a status of 5xx.</summary>
    public double Errors { get; set; }

    public double Retries { get; set; }

    public double Limited { get; set; }

    /// <summary>The median time to the response headers. Percentiles are absent without requests.</summary>
    public double? P50Ms { get; set; }

    public double? P95Ms { get; set; }

    public double? P99Ms { get; set; }
}

/// <summary>One request. A line with a <see cref="Warning"/> reports a gap instead.</summary>
public sealed record AccessLogLineDto
{
    /// <summary>The end of the request, by the node's clock.</summary>
    public DateTimeOffset Time { get; set; }

    public string? Node { get; set; }

    public string? Service { get; set; }

    /// <summary><c>gateway</c>, the name of a service of this namespace, or <c>other</c>.</summary>
    public string? Caller { get; set; }

    public string? Client { get; set; }

    public string? Method { get; set; }

    public string? Scheme { get; set; }

    public string? Host { get; set; }

    /// <summary>Without the query.</summary>
    public string? Path { get; set; }

    public string? Protocol { get; set; }

    public int? Status { get; set; }

    public double? DurationMs { get; set; }

    public string? Task { get; set; }

    public int? Attempts { get; set; }

    public string? Error { get; set; }

    public string? Warning { get; set; }
}

/// <summary>The requests of the access log, grouped by service and path.</summary>
public sealed record AccessSummaryDto
{
    /// <summary>Sorted by errors, then by requests, in descending order.</summary>
    public IReadOnlyList<PathSummaryDto> Paths { get; set; } = [];

    /// <summary>Why requests may be missing.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

public sealed record PathSummaryDto
{
    public string Service { get; set; } = "";

    /// <summary>With <c>:id</c> in place of each ID. <c>(other)</c> sums the paths that exceed the limit.</summary>
    public string Path { get; set; } = "";

    public long Requests { get; set; }

    /// <summary>Responses with a status of 5xx.</summary>
    public long Errors { get; set; }

    /// <summary>Attempts that were repeated on another task.</summary>
    public long Retries { get; set; }

    /// <summary>The 95th percentile of the requests' durations. Absent if the path has only WebSockets.</summary>
    public double? P95Ms { get; set; }
}

[JsonSerializable(typeof(TrafficDto))]
[JsonSerializable(typeof(AccessSummaryDto))]
[JsonSerializable(typeof(AccessLogLineDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class TrafficJson : JsonSerializerContext
{
    public static TrafficJson Wire { get; } = new(WireJson.CopyOptions());
}
