namespace Orchestrator.Contracts;

public sealed record RevisionDto
{
    public ulong Number { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public bool Current { get; set; }

    public string Image { get; set; } = "";

    /// <summary>The source of an automatic change, such as <c>hook ID</c>.</summary>
    public string? MadeBy { get; set; }

    /// <summary>The number of tasks that run this revision's template.</summary>
    public int Running { get; set; }

    /// <summary>Changes from the previous revision; absent for the oldest stored revision.</summary>
    public IReadOnlyList<SpecChangeDto>? Changes { get; set; }

    /// <summary>Only for the revision whose number the request gives in <c>spec</c>.</summary>
    public ServiceSpecDto? Spec { get; set; }
}

public sealed record SpecChangeDto
{
    /// <summary>As in the specification: <c>TaskTemplate.ContainerSpec.Image</c>.</summary>
    public string Field { get; set; } = "";

    /// <summary>A display name such as <c>secret db_password</c>. Absent if the field name suffices.</summary>
    public string? Subject { get; set; }

    /// <summary>Absent if the value was added.</summary>
    public string? Before { get; set; }

    /// <summary>Absent if the value was removed.</summary>
    public string? After { get; set; }
}

/// <summary>A preview of the effects of a spec update.</summary>
public sealed record ServiceChangeDto
{
    public IReadOnlyList<SpecChangeDto> Changes { get; set; } = [];

    public int Replaced { get; set; }

    public int Tasks { get; set; }

    /// <summary>Whether the service is a job that would run again.</summary>
    public bool RunsAgain { get; set; }

    /// <summary>The defaults that would apply afterwards.</summary>
    public IReadOnlyList<DefaultDto>? Defaults { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }
}
