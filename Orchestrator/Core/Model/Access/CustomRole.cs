namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record CustomRole : StoreObject
{
    [Key(0)] public required string Name { get; init; }

    /// <summary>Such as <c>update service</c>. Wildcards are expanded, so an upgrade never widens a role.</summary>
    [Key(2)] public ImmutableArray<string> Permissions { get; init; } = [];

    public override string Key => Name;
}
