using System.Text.Json.Serialization;

namespace Orchestrator.Contracts;

/// <summary>Something happened to an object of the cluster.</summary>
public sealed record EventDto
{
    public string Type { get; set; } = "";

    /// <summary><c>create</c>, <c>update</c>, <c>remove</c>; of a task the state that it came to.</summary>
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

    /// <summary>Among all events, <c>48123-0</c>. With <c>after</c> any manager goes on behind it.</summary>
    [JsonPropertyName("place")]
    public string? Place { get; set; }
}

public sealed record EventActorDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public IReadOnlyDictionary<string, string> Attributes { get; set; } = ImmutableDictionary<string, string>.Empty;
}

/// <summary>How much a daemon writes to its log: <c>info,agents=debug</c>.</summary>
public sealed record LogLevelDto
{
    public string Level { get; set; } = "";
}
