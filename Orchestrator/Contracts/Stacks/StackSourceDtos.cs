namespace Orchestrator.Contracts;

/// <summary>The merged files of a deployment, before interpolation and without the content of secrets.</summary>
public sealed record StackSourceDto
{
    public const int MaxLength = 1_000_000;

    /// <summary>Their names; <c>-</c> is standard input.</summary>
    public IReadOnlyList<string> Files { get; set; } = [];

    /// <summary>Absent if it is longer than a million characters.</summary>
    public string? Text { get; set; }

    /// <summary>Only in a request: the text without the values of variables.</summary>
    public string? Redacted { get; set; }

    /// <summary>Only in a response: the deployment was limited to these services.</summary>
    public IReadOnlyList<string>? Only { get; set; }

    /// <summary>Only in a response: other commands have changed the stack since.</summary>
    public bool IsOutdated { get; set; }
}

/// <summary>A variable in a Compose file that supplied a value, or that is unset and has no default.</summary>
public sealed record VariableUseDto
{
    public string Name { get; set; } = "";

    public bool IsSet { get; set; }

    /// <summary>Such as <c>services.web.environment.PASSWORD</c>.</summary>
    public string Key { get; set; } = "";

    /// <summary>The affected service; absent for a top-level object as such.</summary>
    public string? Service { get; set; }

    public string? Location { get; set; }
}
