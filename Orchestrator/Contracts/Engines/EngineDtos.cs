namespace Orchestrator.Contracts;

public sealed record EventDto
{
    public string Type { get; set; } = "";

    /// <summary><c>create</c>, <c>update</c> or <c>remove</c>; for a task, its new state.</summary>
    public string Action { get; set; } = "";

    public EventActorDto Actor { get; set; } = new();

    [JsonPropertyName("scope")]
    public string Scope { get; set; } = "swarm";

    /// <summary>Unix seconds.</summary>
    [JsonPropertyName("time")]
    public long Time { get; set; }

    /// <summary>Unix nanoseconds.</summary>
    [JsonPropertyName("timeNano")]
    public long TimeNano { get; set; }

    /// <summary>The event's cursor, such as <c>48123-0</c>. Pass it as <c>after</c> to resume on any manager.</summary>
    [JsonPropertyName("place")]
    public string? Place { get; set; }
}

public sealed record EventActorDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public IReadOnlyDictionary<string, string> Attributes { get; set; } = ImmutableDictionary<string, string>.Empty;
}

/// <summary>A daemon's log level, such as <c>info,agents=debug</c>.</summary>
public sealed record LogLevelDto
{
    public string Level { get; set; } = "";
}
