namespace Orchestrator.Core.Model;

/// <summary>The merged files of a deployment, before interpolation and without the content of secrets.</summary>
[MessagePackObject]
public sealed record StackSource
{
    [Key(0)] public ImmutableArray<string> Files { get; init; } = [];

    /// <summary>Null if it is too long.</summary>
    [Key(1)] public string? Text { get; init; }

    /// <summary>The text without the values of variables. Managers hide its commands when it is read.</summary>
    [Key(2)] public string? Redacted { get; init; }

    /// <summary>The services to which the deployment was limited; empty for the whole stack.</summary>
    [Key(3)] public ImmutableArray<string> Only { get; init; } = [];

    /// <summary>It is inherited from an earlier revision, so that it outlives that one.</summary>
    [Key(4)] public bool IsOutdated { get; init; }

    /// <summary>For each use of a variable, whether that was set. It has no values.</summary>
    [Key(5)] public ImmutableSortedDictionary<string, string> Variables { get; init; } = StringMap.Empty;
}
