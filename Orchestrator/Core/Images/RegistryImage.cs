namespace Orchestrator.Core.Images;

/// <summary>What a registry has under the name of an image at this moment.</summary>
/// <param name="MediaType">of the manifest, or of the list of manifests</param>
/// <param name="Digest"><c>sha256:…</c> of it</param>
/// <param name="Size">of it, in bytes</param>
public sealed record RegistryImage(string MediaType, string Digest, long Size)
{
    /// <summary>What it runs on; empty when the registry does not say.</summary>
    public ImmutableArray<ImagePlatform> Platforms { get; init; } = [];
}

/// <summary>In the words of images: <c>amd64</c>, <c>linux</c>, <c>v7</c>.</summary>
public readonly record struct ImagePlatform(string Architecture, string Os, string Variant)
{
    /// <summary>
    /// What nodes must have to get it. As docker does: ARM of 32 bits is no condition (null), as its kinds differ and
    /// 64-bit hosts run it.
    /// </summary>
    public string? Condition => Architecture == "arm" ? null : Architecture;
}
