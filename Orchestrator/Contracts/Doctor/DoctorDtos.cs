namespace Orchestrator.Contracts;

/// <summary>The result of one diagnostic check on a host.</summary>
public sealed record FindingDto
{
    /// <summary><c>ok</c>, <c>warn</c> or <c>error</c>.</summary>
    public string Severity { get; set; } = "ok";

    /// <summary>The one-word name of the check.</summary>
    public string Check { get; set; } = "";

    public string What { get; set; } = "";

    /// <summary>The consequence of the problem; null if the check passed.</summary>
    public string? Why { get; set; }

    /// <summary>The suggested fix; null if the check passed.</summary>
    public string? Fix { get; set; }

    /// <summary>Set for a problem of the cluster: <c>KIND/SUBJECT</c>, as in its events.</summary>
    public string? Problem { get; set; }
}

/// <summary>A cluster problem that needs an operator's attention.</summary>
public sealed record ProblemDto
{
    /// <summary><c>KIND/SUBJECT</c>; the same for as long as the problem lasts.</summary>
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Kind { get; set; } = "";

    /// <summary><c>critical</c> or <c>warning</c>.</summary>
    public string Severity { get; set; } = "";

    public string Summary { get; set; } = "";

    public string Cause { get; set; } = "";

    public string Fix { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string? ServiceId { get; set; }

    [JsonPropertyName("NodeID")]
    public string? NodeId { get; set; }

    public string? Stack { get; set; }

    public string? Volume { get; set; }

    /// <summary>The ID of the problem that explains this one, and is announced in its place.</summary>
    public string? CausedBy { get; set; }

    /// <summary>The names of the other services and volumes that it affects.</summary>
    public IReadOnlyList<string>? Affects { get; set; }

    /// <summary>The time of its <c>problem.open</c> event; absent before that.</summary>
    public DateTimeOffset? OpenedAt { get; set; }
}
