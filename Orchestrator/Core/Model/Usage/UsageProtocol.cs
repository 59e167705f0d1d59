namespace Orchestrator.Core.Model;

/// <summary>The usage of a task, a service or a node. Rates are averages since the previous sample.</summary>
/// <param name="Cpu">in cores</param>
/// <param name="Memory">in bytes, without reclaimable file cache</param>
/// <param name="NetworkIn">in bytes per second, like <paramref name="NetworkOut"/></param>
[MessagePackObject]
public readonly record struct UsageRates(
    [property: Key(0)] double Cpu,
    [property: Key(1)] double Memory,
    [property: Key(2)] double NetworkIn,
    [property: Key(3)] double NetworkOut)
{
    public static UsageRates Zero => default;
}

/// <summary>Sent only to a leader that requests it with <see cref="SessionSettings.UsagePeriod"/>.</summary>
[MessagePackObject]
public sealed record UsageReport : AgentMessage
{
    /// <summary>Limits task rows and service rows. A full report fits in <see cref="FrameLimits.FromAgent"/>.</summary>
    public const int MaxRows = 10_000;

    /// <summary>The whole host, with processes that are not tasks; null if it could not be read.</summary>
    [Key(0)] public UsageRates? Host { get; init; }

    /// <summary>The running tasks with two samples, which a rate requires.</summary>
    [Key(1)] public ImmutableArray<TaskSample> Tasks { get; init; } = [];

    /// <summary>The services that this node's proxies served. An absent service had no requests here.</summary>
    [Key(2)] public ImmutableArray<RequestSample> Requests { get; init; } = [];

    /// <summary>A proxy could not be read, so <see cref="Requests"/> is a lower bound.</summary>
    [Key(3)] public bool LacksRequests { get; init; }

    /// <summary>The bytes by which the host's available memory is below the node's threshold.</summary>
    [Key(4)] public long MemoryShortage { get; init; }
}

/// <summary>A struct, so that the leader retains one array for each node instead of objects for each task.</summary>
[MessagePackObject]
public readonly record struct TaskSample
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public required ServiceId ServiceId { get; init; }

    [Key(2)] public required UsageRates Rates { get; init; }

    /// <summary>The time that the rates cover. It ends when the report is sent.</summary>
    [Key(3)] public TimeSpan Window { get; init; }
}

[MessagePackObject]
public sealed record RequestSample
{
    [Key(0)] public required ServiceId ServiceId { get; init; }

    [Key(1)] public double PerSecond { get; init; }

    /// <summary>Requests and upgraded connections that were open when the report was sent.</summary>
    [Key(2)] public int InFlight { get; init; }

    /// <summary>Null if a proxy or a node has not reported them.</summary>
    [Key(3)] public ResponseRates? Responses { get; init; }
}

/// <summary>A service's responses per second.</summary>
[MessagePackObject]
public sealed record ResponseRates
{
    public static int BucketCount => RequestCounters.Bounds.Length + 1;

    public static ResponseRates Zero { get; } = new();

    /// <summary>Responses with a status of 5xx.</summary>
    [Key(0)] public double Errors { get; init; }

    /// <summary>Like <see cref="RequestCounters.Buckets"/>. A missing bucket counts as zero.</summary>
    [Key(1)] public ImmutableArray<double> Buckets { get; init; } = [];

    public static ResponseRates Of(RequestCounters increase, double seconds) => new()
    {
        Errors = increase.Errors() / seconds, Buckets = [.. increase.Buckets.Select(count => count / seconds)],
    };

    /// <returns>null if either is unknown</returns>
    public static ResponseRates? Sum(ResponseRates? a, ResponseRates? b) => a is null || b is null ? null : new()
    {
        Errors = a.Errors + b.Errors,
        Buckets = [.. Enumerable.Range(0, BucketCount).Select(index => a.Bucket(index) + b.Bucket(index))],
    };

    public double Bucket(int index) => index < Buckets.Length ? Buckets[index] : 0;
}
