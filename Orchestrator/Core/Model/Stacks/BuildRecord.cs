namespace Orchestrator.Core.Model;

/// <summary>A stack's latest build of a tag, or the image that it took from another stack instead. It outlives the
/// stack, but does not protect the image from a prune.</summary>
/// <remarks>The baseline is the tag's state at the build, or at a later rollback. It dates from the record's last
/// update. Only a change after it is deployed.</remarks>
[MessagePackObject]
public sealed record BuildRecord : StoreObject, INamespaced
{
    [Key(0)] public required string Stack { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    /// <summary>The canonical <c>name:tag</c> of the image in the stack's files.</summary>
    [Key(3)] public required string Tag { get; init; }

    /// <summary>With its digest, and usually under a private name.</summary>
    [Key(4)] public required string Image { get; init; }

    /// <summary>Comparable with <see cref="PushedImage.TaggedAt"/>.</summary>
    [Key(5)] public long BuiltAt { get; init; }

    /// <summary>The image of the last rollback since the build; null if there was none.</summary>
    [Key(6)] public string? RestoredImage { get; init; }

    /// <summary>Baseline: no push had a later <see cref="PushedImage.TaggedAt"/>.</summary>
    [Key(7)] public long PushedAt { get; init; }

    /// <summary>Baseline: a node had the tag, from a build or a push.</summary>
    [Key(8)] public bool WasTagged { get; init; }

    /// <summary>Baseline: empty if the registry lacked the tag; null if unknown.</summary>
    [Key(9)] public string? RegistryDigest { get; init; }

    /// <summary>A user who may mount host paths has deployed <see cref="Image"/>.</summary>
    [Key(10)] public bool IsTrusted { get; init; }

    public override string Key => StackRevision.PrefixOf(Namespace, Stack) + Tag;
}
