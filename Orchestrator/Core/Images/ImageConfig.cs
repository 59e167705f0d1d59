using System.Text.Json;

namespace Orchestrator.Core.Images;

/// <summary>An image's configuration. It lists the digests of the layers, so it determines the whole image.</summary>
/// <param name="Layers">digests of the uncompressed layers, lowest first</param>
public sealed record ImageConfig(ReadOnlyMemory<byte> Bytes, ImagePlatform Platform, ImmutableArray<string> Layers)
{
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>Twice as many as an engine can mount.</summary>
    public const int MaxLayers = 256;

    public string Digest => PushedReference.DigestOf(Bytes.Span);

    /// <summary>The paths of the <c>VOLUME</c> instructions.</summary>
    public ImmutableArray<string> Volumes => ImageManifest.ReadVolumes(Bytes);

    /// <exception cref="InvalidDataException">the bytes are not an image configuration</exception>
    public static ImageConfig Parse(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            using var json = JsonDocument.Parse(bytes);
            var root = json.RootElement;
            ImmutableArray<string> layers = root.GetProperty("rootfs").TryGetProperty("diff_ids", out var ids)
                && ids.ValueKind != JsonValueKind.Null
                ? [.. ids.EnumerateArray().Select(id => id.GetString() ?? "")]
                : [];
            if (layers.Length > MaxLayers || !layers.All(ImageName.IsDigest))
                throw new InvalidDataException($"an image must list at most {MaxLayers} layers, each by its digest");
            return new ImageConfig(bytes,
                new ImagePlatform(Token(root, "architecture"), Token(root, "os"), Token(root, "variant")), layers);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new InvalidDataException($"the image's configuration is not valid: {e.Message}", e);
        }
    }

    private static string Token(JsonElement root, string key)
    {
        var token = root.TryGetProperty(key, out var value) ? value.GetString() ?? "" : "";
        return token.Length <= 32 && token.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-')
            ? token
            : throw new InvalidDataException($"the image's {key} is not valid");
    }
}
