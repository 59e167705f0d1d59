namespace Orchestrator.Contracts;

/// <summary>What a request would change. It replaces the response if the path begins with <see cref="Prefix"/>.
/// </summary>
public sealed record DryRunDto
{
    /// <summary>After the namespace. Not a header or a parameter, which an older manager would ignore.</summary>
    public const string Prefix = "/dry-run";

    /// <summary>Tells this response from that of a request which changes nothing anyway.</summary>
    public const string Header = "X-Swarmnet-Dry-Run";

    /// <summary>Identifies the stored objects that would change, which equal descriptions do not.</summary>
    public string? Id { get; set; }

    public IReadOnlyList<StackChangeDto> Changes { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>The services that a drain would leave without a running task; absent if there are none.</summary>
    public IReadOnlyList<OutageDto>? Outages { get; set; }
}

public sealed record OutageDto
{
    /// <summary>With its namespace, unless that is the default one.</summary>
    public string Service { get; set; } = "";

    /// <summary>For how long and why, as a phrase that follows the service's name.</summary>
    public string Message { get; set; } = "";
}
