namespace Orchestrator.Contracts;

public sealed record FailuresDto
{
    /// <summary>At most one task of each service, including the services that the requested ones wait for.</summary>
    public IReadOnlyList<TaskFailureDto> Tasks { get; set; } = [];
}

/// <summary>A task that has failed, fails its readiness probe, or has a container that is restarting.</summary>
public sealed record TaskFailureDto
{
    [JsonPropertyName("TaskID")]
    public string TaskId { get; set; } = "";

    public string Service { get; set; } = "";

    /// <summary><c>web.2</c></summary>
    public string Name { get; set; } = "";

    public string? Node { get; set; }

    public string Err { get; set; } = "";
}

/// <summary>The end of the log of the container that a task's error is about.</summary>
public sealed record LastOutputDto
{
    /// <summary>An init container or sidecar; null for the main container.</summary>
    public string? Container { get; set; }

    /// <summary>Without blank lines, escape sequences and control characters.</summary>
    public IReadOnlyList<string> Lines { get; set; } = [];

    /// <summary>Why lines may be missing.</summary>
    public string? Problem { get; set; }
}

[JsonSerializable(typeof(FailuresDto))]
[JsonSerializable(typeof(LastOutputDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class FailureJson : JsonSerializerContext
{
    public static FailureJson Wire { get; } = new(WireJson.CopyOptions());
}
