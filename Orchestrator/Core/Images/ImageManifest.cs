using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Images;

/// <summary>The platform information of an image manifest or manifest list. Pure.</summary>
/// <param name="Platforms">the platforms of a manifest list; empty for a single image</param>
/// <param name="Config">the digest of a single image's config blob, which has its platform; empty for a list</param>
internal sealed record ImageManifest(string MediaType, ImmutableArray<ImagePlatform> Platforms, string Config)
{
    public static readonly ImmutableArray<string> ManifestMediaTypes =
    [
        "application/vnd.docker.distribution.manifest.v2+json",
        "application/vnd.docker.distribution.manifest.list.v2+json",
        "application/vnd.oci.image.index.v1+json",
        "application/vnd.oci.image.manifest.v1+json",
    ];

    /// <summary>The digest of a manifest list's first Linux image; otherwise empty.</summary>
    public string FirstImage { get; private init; } = "";

    /// <param name="contentType">the response's content type; it overrides the manifest's own media type</param>
    /// <exception cref="JsonException">the JSON is not a manifest</exception>
    public static ImageManifest Read(ReadOnlyMemory<byte> json, string? contentType)
    {
        using var document = JsonDocument.Parse(json);
        var root = AsObject(document.RootElement);
        var type = ManifestMediaTypes.Contains(contentType ?? "") ? contentType! : root.Text("mediaType");
        if (root.TryGetProperty("manifests", out var list) && list.ValueKind == JsonValueKind.Array)
        {
            var platforms = list.EnumerateArray().Select(PlatformOf).Where(ImagePlatform.IsKnown).Distinct();
            var linuxDigests = list.EnumerateArray().Where(entry => PlatformOf(entry).Os == "linux")
                .Select(entry => entry.Text("digest")).Where(digest => ImageName.IsDigest(digest));
            return new ImageManifest(type, [.. platforms], "") { FirstImage = linuxDigests.FirstOrDefault("") };
        }
        var config = root.TryGetProperty("config", out var blob) ? AsObject(blob).Text("digest") : "";
        return ImageName.IsDigest(config)
            ? new ImageManifest(type, [], config)
            : throw new JsonException("expected a version 2 manifest or a manifest list");
    }

    /// <summary>Reads the platform from the blob that <see cref="Config"/> refers to.</summary>
    public static ImmutableArray<ImagePlatform> ReadConfig(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return new[] { Platform(AsObject(document.RootElement)) }.Where(ImagePlatform.IsKnown).ToImmutableArray();
    }

    /// <summary>The paths of the <c>VOLUME</c> instructions in the blob that <see cref="Config"/> names.</summary>
    public static ImmutableArray<string> ReadVolumes(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return AsObject(document.RootElement).TryGetProperty("config", out var config)
            && AsObject(config).TryGetProperty("Volumes", out var volumes) && volumes.ValueKind == JsonValueKind.Object
                ? [.. volumes.EnumerateObject().Select(volume => volume.Name)]
                : [];
    }

    public static DateTimeOffset? ReadCreationTime(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return AsObject(document.RootElement).TryGetProperty("created", out var created)
            && created.ValueKind == JsonValueKind.String && created.TryGetDateTimeOffset(out var time) ? time : null;
    }

    private static ImagePlatform PlatformOf(JsonElement entry) =>
        AsObject(entry).TryGetProperty("platform", out var platform) ? Platform(AsObject(platform)) : default;

    private static ImagePlatform Platform(JsonElement part) =>
        new(part.Text("architecture"), part.Text("os"), part.Text("variant"));

    private static JsonElement AsObject(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object ? value : throw new JsonException("expected a JSON object");
}
