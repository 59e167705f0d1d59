namespace Orchestrator.Core.Model;

/// <summary>The access rules of a service that was removed or has lost domains, until other services take its place.
/// It outlives the stack.</summary>
[MessagePackObject]
public sealed record ReleasedRules : StoreObject, INamespaced
{
    /// <summary>The service's ID and revision, because a service can release domains more than once.</summary>
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public required string ServiceName { get; init; }

    [Key(4)] public string? Stack { get; init; }

    /// <summary>The labels with the service's domains and access rules, before the release.</summary>
    [Key(5)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>Tells the rules of commands from those of the files.</summary>
    [Key(6)] public RuleBaseline? Baseline { get; init; }

    /// <summary>The names of the released routes that no service has taken yet.</summary>
    [Key(7)] public ImmutableArray<string> Routes { get; init; } = [];

    /// <summary>A hash of the image name and command. Null if the service remains, or a new one has replaced it.
    /// </summary>
    [Key(8)] public ulong? Program { get; init; }

    public override string Key => Id;
}
