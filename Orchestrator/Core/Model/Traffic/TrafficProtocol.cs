namespace Orchestrator.Core.Model;

/// <summary>The agent sends one <see cref="NodeTraffic"/> frame.</summary>
[MessagePackObject]
public sealed record TrafficStreamRequest : StreamRequest
{
    /// <summary>If not empty, the response has <c>Attempts</c> for these services, and no <c>Requests</c>.</summary>
    [Key(0)] public ImmutableArray<ServiceId> AttemptsOf { get; init; } = [];
}

[MessagePackObject]
public sealed record NodeTraffic
{
    /// <summary>Why the proxies could not be read; empty if they were.</summary>
    [Key(0)] public string Error { get; init; } = "";

    /// <summary>Requests in the last <see cref="Window"/>, by service and calling service; zeros if idle.</summary>
    [Key(1)] public ImmutableArray<RequestCounters> Requests { get; init; } = [];

    [Key(2)] public TimeSpan Window { get; init; }

    /// <summary>Counts the first upstream attempt of each request, so retries hide no failure. The totals survive the
    /// replacement of a proxy. An idle row is dropped, and restarts at zero.</summary>
    [Key(3)] public ImmutableArray<AttemptCounters> Attempts { get; init; } = [];

    /// <summary>Changes when the daemon restarts, which resets <see cref="Attempts"/>.</summary>
    [Key(4)] public DateTimeOffset Epoch { get; init; }

    [Key(5)] public ImmutableArray<TaskId> Ejected { get; init; } = []; // by the proxies' circuit breakers
}

/// <summary>The agent sends <see cref="AccessLogBatch"/> frames, oldest entries first.</summary>
[MessagePackObject]
public sealed record AccessLogStreamRequest : StreamRequest
{
    /// <summary>The namespace's name as stored.</summary>
    [Key(0)] public string Namespace { get; init; } = "";

    /// <summary>Empty for all services of the namespace.</summary>
    [Key(1)] public string ServiceId { get; init; } = "";

    [Key(2)] public DateTimeOffset? Since { get; init; }

    /// <summary>Status codes, and 1 to 5 for their classes; empty for all.</summary>
    [Key(3)] public ImmutableArray<int> Statuses { get; init; } = [];

    /// <summary>The number of past entries; null for all.</summary>
    [Key(4)] public int? Tail { get; init; }

    [Key(5)] public bool Follow { get; init; }

    /// <summary>Inclusive.</summary>
    [Key(6)] public DateTimeOffset? Until { get; init; }

    /// <summary>Part of the method, URL, status, client, service, task or error, in any case; empty for all.</summary>
    [Key(7)] public string Text { get; init; } = "";

    /// <summary>The names of a stack's services; empty for all.</summary>
    [Key(8)] public ImmutableArray<string> Services { get; init; } = [];

    public bool Matches(AccessLogEntry entry) =>
        entry.Namespace == Namespace && (ServiceId.Length == 0 || entry.ServiceId == ServiceId)
        && !(entry.Time < Since) && !(entry.Time > Until)
        && (Statuses.IsEmpty || Statuses.Contains(entry.Status) || Statuses.Contains(entry.Status / 100))
        && (Services.IsEmpty || Services.Contains(entry.Service))
        && (Text.Length == 0 || TextOf(entry).Contains(Text, StringComparison.OrdinalIgnoreCase));

    private static string TextOf(AccessLogEntry entry) =>
        $"{entry.Method} {entry.Host}{entry.Path} {entry.Status} {entry.Client} {entry.Service} {entry.Task} "
        + entry.Error;
}

[MessagePackObject]
public sealed record AccessLogBatch
{
    [Key(0)] public ImmutableArray<AccessLogEntry> Entries { get; init; } = [];

    /// <summary>All past entries have been sent. Set once.</summary>
    [Key(1)] public bool IsCaughtUp { get; init; }

    /// <summary>Why entries are missing; empty if none are.</summary>
    [Key(2)] public string Gap { get; init; } = "";
}

/// <summary>A line of the <see cref="AccessLogFiles"/>. Method, host and path are untrusted client input.</summary>
[MessagePackObject]
public sealed record AccessLogEntry
{
    [Key(0)] public DateTimeOffset Time { get; init; }

    [Key(1)] public string ServiceId { get; init; } = "";

    [Key(2)] public string Service { get; init; } = "";

    [Key(3)] public string Namespace { get; init; } = "";

    [Key(4)] public string Caller { get; init; } = ""; // the calling service, "gateway" or "unknown"

    [Key(5)] public string Client { get; init; } = ""; // the client's IP address

    [Key(6)] public string Method { get; init; } = "";

    [Key(7)] public string Scheme { get; init; } = "";

    [Key(8)] public string Host { get; init; } = "";

    [Key(9)] public string Path { get; init; } = "";

    [Key(10)] public string Protocol { get; init; } = "";

    [Key(11)] public int Status { get; init; }

    [Key(12)] public double DurationMs { get; init; }

    [Key(13)] public string Task { get; init; } = "";

    [Key(14)] public int Attempts { get; init; }

    [Key(15)] public string Error { get; init; } = "";
}
