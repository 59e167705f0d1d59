namespace Orchestrator.Core.Model;

/// <summary>A problem that was reported in an event. Stored so that a new leader does not report it again.</summary>
[MessagePackObject]
public sealed record OpenProblem : StoreObject
{
    /// <summary><c>KIND/SUBJECT</c></summary>
    [Key(0)] public required string Id { get; init; }

    /// <summary>Never reverts, so that a problem is reported at most twice.</summary>
    [Key(2)] public bool IsCritical { get; init; }

    /// <summary>The attributes of its event.</summary>
    [Key(3)] public ImmutableSortedDictionary<string, string> Attributes { get; init; } = StringMap.Empty;

    public override string Key => Id;
}
