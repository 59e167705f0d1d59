namespace Orchestrator.Contracts;

/// <summary>One version of a pushed image.</summary>
public sealed record PushedImageDto
{
    /// <summary><c>name:tag</c>.</summary>
    public string Name { get; set; } = "";

    public string Digest { get; set; } = "";

    /// <summary>When the tag was pushed; null if the tag has moved to another version or was removed.</summary>
    public DateTimeOffset? TaggedAt { get; set; }

    /// <summary>Bytes.</summary>
    public long Size { get; set; }

    /// <summary>A service or a kept revision needs the image.</summary>
    public bool InUse { get; set; }

    /// <summary>Hostnames of the nodes that have the image.</summary>
    public IReadOnlyList<string> Nodes { get; set; } = [];
}

public sealed record ImagePushRequestDto
{
    /// <summary><c>name:tag@digest</c>.</summary>
    public string Image { get; set; } = "";

    /// <summary>Digests of the uncompressed layers, lowest first.</summary>
    public IReadOnlyList<string> Layers { get; set; } = [];

    public ImagePlatformDto Platform { get; set; } = new();

    /// <summary>Names or IDs; empty for all nodes.</summary>
    public IReadOnlyList<string> Nodes { get; set; } = [];

    /// <summary>Built for the request's namespace. Rejected if another namespace uses the tag.</summary>
    public bool IsBuild { get; set; }
}

public sealed record ImagePushPlanDto
{
    /// <summary>Unix milliseconds; orders this push after earlier ones of the tag.</summary>
    public long TaggedAt { get; set; }

    public IReadOnlyList<NodeImageResultDto> Nodes { get; set; } = [];
}

public sealed record NodeImageResultDto
{
    public string NodeId { get; set; } = "";

    public string Hostname { get; set; } = "";

    /// <summary>Why the node was not contacted.</summary>
    public string? Skipped { get; set; }

    public string? Error { get; set; }

    /// <summary>The number of lowest layers that a push may omit.</summary>
    public int PresentLayers { get; set; }

    /// <summary>In a plan: the same push has already set the tag on the node, so another changes nothing.</summary>
    public bool? IsCurrent { get; set; }

    /// <summary>In a plan: the node's engine has the image under some name, so a push may have an empty body.</summary>
    public bool? HasContent { get; set; }

    /// <summary>The push omitted layers and was rejected; repeat it with all layers.</summary>
    public bool NeedsAllLayers { get; set; }

    public IReadOnlyList<string>? Removed { get; set; }
}

public sealed record ImageVolumesDto
{
    /// <summary>The paths of the image's <c>VOLUME</c> instructions.</summary>
    public IReadOnlyList<string> Paths { get; set; } = [];
}

[JsonSerializable(typeof(ImageVolumesDto))]
[JsonSerializable(typeof(IReadOnlyList<PushedImageDto>))]
[JsonSerializable(typeof(ImagePushRequestDto))]
[JsonSerializable(typeof(ImagePushPlanDto))]
[JsonSerializable(typeof(IReadOnlyList<NodeImageResultDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class ClusterImageJson : JsonSerializerContext
{
    public static ClusterImageJson Wire { get; } = new(WireJson.CopyOptions());
}
