using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>An image's descriptor and platforms, as its registry reports them.</summary>
public sealed record DistributionDto
{
    public DescriptorDto Descriptor { get; set; } = new();

    [JsonIgnore(Condition = Never)]
    public IReadOnlyList<ImagePlatformDto>? Platforms { get; set; }
}

public sealed record DescriptorDto
{
    [JsonPropertyName("mediaType")]
    public string MediaType { get; set; } = "";

    /// <summary><c>sha256:…</c>.</summary>
    [JsonPropertyName("digest")]
    public string Digest { get; set; } = "";

    /// <summary>Bytes.</summary>
    [JsonPropertyName("size")]
    public long Size { get; set; }
}

/// <summary>A platform in OCI terms, such as <c>amd64</c>, <c>linux</c>, <c>v7</c>.</summary>
public sealed record ImagePlatformDto
{
    [JsonPropertyName("architecture")]
    public string Architecture { get; set; } = "";

    [JsonPropertyName("os")]
    public string Os { get; set; } = "";

    [JsonPropertyName("variant")]
    public string? Variant { get; set; }
}

public sealed record LoginResponseDto
{
    public string Status { get; set; } = "";

    /// <summary>If empty, the client stores the username and password instead.</summary>
    public string IdentityToken { get; set; } = "";
}
