using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Core.Images;

/// <summary>A layer as containerd stores it. The same layer has another digest for each compression.</summary>
/// <param name="Layer">the digest of the uncompressed layer, as in the image's configuration</param>
/// <param name="Size">in bytes</param>
public sealed record LayerBlob(string Layer, string MediaType, string Digest, long Size);

/// <summary>
/// The documents of an OCI archive. Its manifest refers to layers by digest, so the archive can omit the blobs that
/// containerd already stores.
/// </summary>
public static class OciLayout
{
    private const string Prefix = "application/vnd.oci.image.";

    /// <param name="start">the first bytes of the layer</param>
    public static string MediaTypeOf(ReadOnlySpan<byte> start) => Prefix + start switch
    {
        [0x1f, 0x8b, ..] => "layer.v1.tar+gzip",
        [0x28, 0xb5, 0x2f, 0xfd, ..] => "layer.v1.tar+zstd",
        _ => "layer.v1.tar",
    };

    /// <summary>The index comes last, so an engine cannot load a prefix of the archive.</summary>
    /// <param name="blobs">one for each layer of the configuration</param>
    public static IEnumerable<(string Name, byte[] Content)> Documents(
        ImageConfig config, IEnumerable<LayerBlob> blobs, string tag)
    {
        if (!ImageName.TryParse(tag, out var name))
            throw new ArgumentException($"{tag} is not a valid image reference", nameof(tag));
        var layers = string.Join(',', blobs.Select(blob => $"{{{Fields(blob.MediaType, blob.Digest, blob.Size)}}}"));
        var configBytes = config.Bytes.ToArray();
        var manifest = Encoding.UTF8.GetBytes($$"""
            {"schemaVersion":2,"mediaType":"{{Prefix}}manifest.v1+json",
            "config":{{{Fields("config", configBytes)}}},"layers":[{{layers}}]}
            """);
        // containerd does not normalize this name, and Docker finds only fully qualified ones.
        var index = Encoding.UTF8.GetBytes($$"""
            {"schemaVersion":2,"manifests":[{{{Fields("manifest", manifest)}},
            "annotations":{"io.containerd.image.name":"{{name.Registry}}/{{name.Path}}:{{name.Tag}}"} }]}
            """);
        return
        [
            (PathOf(configBytes), configBytes), (PathOf(manifest), manifest),
            ("oci-layout", """{"imageLayoutVersion":"1.0.0"}"""u8.ToArray()), ("index.json", index),
        ];
    }

    private static string Fields(string kind, byte[] document) =>
        Fields($"{Prefix}{kind}.v1+json", $"sha256:{HashOf(document)}", document.Length);

    private static string Fields(string mediaType, string digest, long size) =>
        $"\"mediaType\":\"{mediaType}\",\"digest\":\"{digest}\",\"size\":{size}";

    private static string PathOf(byte[] document) => $"blobs/sha256/{HashOf(document)}";

    private static string HashOf(byte[] document) => Convert.ToHexStringLower(SHA256.HashData(document));
}
