namespace Orchestrator.Core.Images;

/// <param name="Size">the manifest's size in bytes</param>
public sealed record RegistryImage(string MediaType, string Digest, long Size)
{
    /// <summary>Empty if the registry reports none.</summary>
    public ImmutableArray<ImagePlatform> Platforms { get; init; } = [];
}

/// <summary>A platform in OCI terms: <c>amd64</c>, <c>linux</c>, <c>v7</c>.</summary>
public readonly record struct ImagePlatform(string Architecture, string Os, string Variant)
{
    /// <summary>As in Docker, null (any) for 32-bit ARM: its variants differ, and 64-bit hosts can run it.</summary>
    public string? NodeArchitecture => Architecture == "arm" ? null : Architecture;

    /// <summary>Manifest lists also contain build attestations, which have the platform <c>unknown</c>.</summary>
    public static bool IsKnown(ImagePlatform platform) =>
        platform.Os is { Length: > 0 } and not "unknown" && platform.Architecture is { Length: > 0 } and not "unknown";
}
