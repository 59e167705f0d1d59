using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;

namespace Orchestrator.Core.Images;

/// <summary>References to images that were pushed to the nodes instead of a registry: <c>app:1@sha256:…</c>. The digest
/// is that of the image's configuration, with its last 16 digits replaced by a marker. The reference alone therefore
/// identifies a pushed image, and survives every client that copies or pins the image of a service.</summary>
public static class PushedReference
{
    private const string Algorithm = "sha256:";

    /// <summary>"swarmnet" in ASCII. The remaining 192 bits identify the content.</summary>
    private const string Marker = "737761726d6e6574";

    private const int ContentDigits = 48;

    public static string DigestOf(ReadOnlySpan<byte> config) =>
        Mark(Algorithm + Convert.ToHexStringLower(SHA256.HashData(config)));

    /// <param name="digest">the whole digest of a configuration</param>
    public static string Mark(string digest) => digest[..(Algorithm.Length + ContentDigits)] + Marker;

    /// <summary>A prefix of the image's ID in the classic image store.</summary>
    public static string IdPrefixOf(ImageName pushed) => pushed.Digest[..(Algorithm.Length + ContentDigits)];

    /// <summary>Does not validate the reference, because the scheduler calls it for every node.</summary>
    public static bool IsPushed(string image) =>
        image.EndsWith(Marker, StringComparison.Ordinal) && image.Contains('@', StringComparison.Ordinal);

    public static bool TryParse(string? image, [NotNullWhen(true)] out ImageName? name) =>
        ImageName.TryParse(image, out name) && name.Digest.StartsWith(Algorithm, StringComparison.Ordinal)
        && name.Digest.EndsWith(Marker, StringComparison.Ordinal);

    /// <summary>The canonical name and tag: <c>app:latest</c> for <c>docker.io/library/app</c>.</summary>
    public static string TagOf(ImageName name) => ImageName.NamesOf(name.Text)[1];

    /// <summary>The engine's name for an image. Each pushed version gets its own tag: a loaded image has no registry
    /// digest, and its ID depends on the engine's image store.</summary>
    public static string EngineNameOf(string image)
    {
        if (TryParse(image, out var pushed))
            return $"{ImageName.NamesOf(image)[0]}:swarmnet-{pushed.Digest.AsSpan(Algorithm.Length, ContentDigits)}";
        return ImageName.NamesOf(image)[^1];
    }
}
