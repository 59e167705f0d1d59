namespace Orchestrator.Core.Model;

/// <summary>A row that each change of the routes or access rules of some hosts updates, so that concurrent changes
/// conflict.</summary>
[MessagePackObject]
public sealed record RouteSequence : StoreObject
{
    /// <summary>Names the group of hosts.</summary>
    [Key(0)] public required string Id { get; init; }

    public override string Key => Id;
}
