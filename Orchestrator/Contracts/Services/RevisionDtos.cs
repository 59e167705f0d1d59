using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>One state of a service's specification that is kept.</summary>
public sealed record RevisionDto
{
    public ulong Number { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>The service is like that now.</summary>
    [JsonIgnore(Condition = Never)]
    public bool Current { get; set; }

    public string Image { get; set; } = "";

    /// <summary>What made it, when that was no person: <c>hook ID</c>.</summary>
    public string? MadeBy { get; set; }

    /// <summary>Tasks that run its template.</summary>
    [JsonIgnore(Condition = Never)]
    public int Running { get; set; }

    /// <summary>Against the revision before it; absent for the oldest one that is kept.</summary>
    public IReadOnlyList<SpecChangeDto>? Changes { get; set; }

    /// <summary>Only for the revision whose number the request gives in <c>spec</c>.</summary>
    public ServiceSpecDto? Spec { get; set; }
}

/// <summary>One difference between two specifications.</summary>
public sealed record SpecChangeDto
{
    /// <summary>As in the specification: <c>TaskTemplate.ContainerSpec.Image</c>.</summary>
    public string Field { get; set; } = "";

    /// <summary>What of the field it is about, for people: <c>secret db_password</c>. Absent: the field says it.
    /// </summary>
    public string? Subject { get; set; }

    /// <summary>Absent: there was nothing.</summary>
    public string? Before { get; set; }

    /// <summary>Absent: there is nothing any more.</summary>
    public string? After { get; set; }
}

/// <summary>What would come of another specification.</summary>
public sealed record ServiceChangeDto
{
    public IReadOnlyList<SpecChangeDto> Changes { get; set; } = [];

    /// <summary>Tasks that others would replace.</summary>
    [JsonIgnore(Condition = Never)]
    public int Replaced { get; set; }

    /// <summary>All that the service has now.</summary>
    [JsonIgnore(Condition = Never)]
    public int Tasks { get; set; }

    /// <summary>It is a job, and would run once more.</summary>
    [JsonIgnore(Condition = Never)]
    public bool RunsAgain { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }
}
