namespace Orchestrator.Core.Model;

/// <summary>A version of a secret or config that a deployment pruned. Only a stack's rollback reads it.</summary>
[MessagePackObject]
public sealed record PrunedFile : StoreObject, INamespaced
{
    [Key(0)] public required string Stack { get; init; }

    /// <summary>The number of the stack's newest revision at that time.</summary>
    [Key(2)] public ulong PrunedIn { get; init; }

    /// <summary>Either this or <see cref="Config"/> is set.</summary>
    [Key(3)] public Secret? Secret { get; init; }

    [Key(4)] public Config? Config { get; init; }

    [Key(5)] public string Namespace { get; init; } = "";

    [Key(6)] public required FileId Id { get; init; }

    public SecretOrConfig File => (SecretOrConfig?)Secret ?? Config!;

    public override string Key => StackRevision.PrefixOf(Namespace, Stack) + Id.Value;
}
