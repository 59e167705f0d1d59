namespace Orchestrator.Core.Model;

/// <summary>Operates on a node's images. The agent's first frame is always an <see cref="ImageReply"/>.</summary>
[MessagePackObject]
public sealed record ImageStreamRequest : StreamRequest
{
    [Key(0)] public ImageOperation Operation { get; init; }

    /// <summary>An image that was pushed directly to the nodes, not to a registry. For
    /// <see cref="ImageOperation.Untag"/>, it has the form <c>name:tag</c>.</summary>
    [Key(1)] public string Image { get; init; } = "";

    /// <summary>Digests of the uncompressed layers, lowest first.</summary>
    [Key(2)] public ImmutableArray<string> Layers { get; init; } = [];

    /// <inheritdoc cref="PushedImage.TaggedAt"/>
    [Key(3)] public long TaggedAt { get; init; }

    [Key(4)] public string Reason { get; init; } = "";

    /// <summary>Images that arrived more recently are not removed.</summary>
    [Key(5)] public TimeSpan MinAge { get; init; }

    [Key(6)] public string Signature { get; init; } = "";

    /// <summary>Set if <see cref="Image"/> is a registry image that nodes copy to each other: its local tag.</summary>
    [Key(7)] public string PeerTag { get; init; } = "";

    /// <summary>The sender may push any image, so it need not prove that it has the data of a private one.</summary>
    [Key(8)] public bool MayUseAnyContent { get; init; }
}

public enum ImageOperation
{
    /// <summary>Counts the base layers that the node already has, so that a transfer can omit them.</summary>
    Probe = 0,

    /// <summary>The manager sends the image's data, or none after <see cref="ImageReply.HasContent"/>.</summary>
    Import = 1,

    /// <summary>The agent first lists the image's layers. The manager probes the receiving node for these layers and
    /// forwards its reply. The agent then sends the image without the layers that the receiver has.</summary>
    Export = 2,

    /// <summary>Rejects the tasks that wait for the image, with <see cref="ImageStreamRequest.Reason"/>.</summary>
    Reject = 3,

    Untag = 4,

    /// <summary>Removes all unneeded images. The manager sends <see cref="NeededImages"/>.</summary>
    Prune = 5,

    /// <summary>Like <see cref="Prune"/>, but stops once the node is within its limits again.</summary>
    Collect = 6,
}

[MessagePackObject]
public sealed record ImageReply
{
    public const int MaxBytes = 4 * 1024 * 1024;

    /// <summary>Empty after a success.</summary>
    [Key(0)] public string Error { get; init; } = "";

    [Key(1)] public int PresentLayers { get; init; }

    [Key(2)] public ImmutableArray<string> Layers { get; init; } = [];

    /// <summary>The engine refused a transfer that omitted layers. A complete one may succeed.</summary>
    [Key(3)] public bool NeedsAllLayers { get; init; }

    [Key(4)] public ImmutableArray<string> Removed { get; init; } = [];

    /// <summary>For a probe: the engine has the pushed image itself.</summary>
    [Key(5)] public bool HasImage { get; init; }

    /// <summary>For a probe: the engine has the image under some name, so an import needs no data.</summary>
    [Key(6)] public bool HasContent { get; init; }
}

/// <summary>The image references in the specs of all retained service revisions.</summary>
[MessagePackObject]
public sealed record NeededImages
{
    [Key(0)] public ImmutableArray<string> Images { get; init; } = [];
}
