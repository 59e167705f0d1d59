namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record RepositoryCheck
{
    /// <summary>The location, and the node if the repository is a local folder.</summary>
    [Key(0)] public required string Target { get; init; }

    /// <summary>When the check began.</summary>
    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>The number of earlier checks that succeeded. It selects the part of the data to read.</summary>
    [Key(2)] public int Round { get; init; }

    /// <summary>Empty if the repository is intact.</summary>
    [Key(3)] public string Error { get; init; } = "";

    /// <summary>The part of the data that was read, as <c>N/TOTAL</c>; empty if unknown.</summary>
    [Key(4)] public string Subset { get; init; } = "";
}
