using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>The identity under which the tasks of a service use the API.</summary>
[MessagePackObject]
public sealed record ServiceAccount : IStoreObject, INamespaced, IRoleHolder
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    [Key(2)] public required string Name { get; init; }

    [Key(3)] public string Namespace { get; init; } = "";

    [Key(4)] public ImmutableArray<RoleBinding> Bindings { get; init; } = [];

    public string Key => Id;

    public string? UniqueName => Namespaces.Qualify(Namespace, Name);

    public IEnumerable<RoleBinding> RoleBindings => Bindings;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}
