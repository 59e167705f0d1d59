namespace Orchestrator.Core.Model;

/// <summary>The identity under which the tasks of a service use the API.</summary>
[MessagePackObject]
public sealed record ServiceAccount : StoreObject, INamespaced, IRoleHolder
{
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public required string Name { get; init; }

    [Key(3)] public string Namespace { get; init; } = "";

    [Key(4)] public ImmutableArray<RoleBinding> Bindings { get; init; } = [];

    public override string Key => Id;

    public override string? UniqueName => Namespaces.Qualify(Namespace, Name);

    public IEnumerable<RoleBinding> RoleBindings => Bindings;
}
