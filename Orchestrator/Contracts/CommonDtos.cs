using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>An object's version. A write specifies the version that it is based on. <c>{}</c> is 0.</summary>
public sealed record ObjectVersionDto
{
    [JsonIgnore(Condition = WhenWritingDefault)]
    public ulong Index { get; set; }
}

/// <summary>The body of every response with status 400 or above.</summary>
public sealed record ErrorDto
{
    [JsonPropertyName("message")]
    public string? Message { get; set; }

    /// <summary>One of <see cref="ErrorCodes"/>; null from Docker.</summary>
    [JsonPropertyName("code")]
    public string? Code { get; set; }

    /// <summary>The names of the services involved in a port conflict or a dependency cycle.</summary>
    [JsonPropertyName("conflictsWith")]
    public IReadOnlyList<string>? ConflictsWith { get; set; }

    /// <summary>The separate reasons for which a deployment was refused.</summary>
    [JsonPropertyName("causes")]
    public IReadOnlyList<ErrorCauseDto>? Causes { get; set; }
}

public sealed record ErrorCauseDto
{
    /// <summary>The namespace to which the commands in the texts refer.</summary>
    public string Namespace { get; set; } = "";

    /// <summary>Absent if the error's own message says everything.</summary>
    public string? Message { get; set; }

    public string? Fix { get; set; }
}

public sealed record DriverDto
{
    public string? Name { get; set; }

    public IReadOnlyDictionary<string, string>? Options { get; set; }
}

public sealed record PlatformDto
{
    public string? Architecture { get; set; }

    [JsonPropertyName("OS")]
    public string? Os { get; set; }
}

/// <summary>An empty object whose presence selects an option, such as the mode <c>Global</c>.</summary>
public sealed record EmptyDto;
