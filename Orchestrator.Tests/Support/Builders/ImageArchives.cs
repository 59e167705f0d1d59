using System.Formats.Tar;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>Builds image archives as <c>docker save</c> and OCI tools write them.</summary>
internal static class ImageArchives
{
    public static string HostArchitecture => RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "amd64";

    public static byte[] Layer(string name, byte[] content) => Tar(Entry(name, content));

    public static byte[] Layer(string name, string content) => Layer(name, Encoding.UTF8.GetBytes(content));

    /// <summary>Incompressible data.</summary>
    public static byte[] RandomLayer(int seed, int bytes)
    {
        var content = new byte[bytes];
        new Random(seed).NextBytes(content);
        return Layer($"data{seed}", content);
    }

    public static string Digest(byte[] content) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(content));

    public static byte[] Config(byte[][] layers, string? architecture = null) => Json(new JsonObject
    {
        ["architecture"] = architecture ?? HostArchitecture, ["os"] = "linux",
        ["config"] = new JsonObject { ["Cmd"] = new JsonArray("/busybox", "sleep", "36000") },
        ["rootfs"] = new JsonObject { ["type"] = "layers", ["diff_ids"] = Texts(layers.Select(Digest)) },
    });

    /// <summary>A repeated layer is a symbolic link, and the manifest comes last.</summary>
    public static byte[] Legacy(string? tag, params byte[][] layers) => Tar(
    [
        .. layers.Select((layer, i) => Array.IndexOf(layers, layer) is var first && first == i
            ? Entry($"{i}/layer.tar", layer)
            : new PaxTarEntry(TarEntryType.SymbolicLink, $"{i}/layer.tar") { LinkName = $"../{first}/layer.tar" }),
        Entry("config.json", Config(layers)),
        Manifest(tag, layers.Select((_, i) => $"{i}/layer.tar")),
    ]);

    public static TarEntry Manifest(string? tag, IEnumerable<string> layers) => Entry("manifest.json", Json(new JsonArray(
        new JsonObject
        {
            ["Config"] = "config.json", ["RepoTags"] = tag is null ? null : Texts([tag]), ["Layers"] = Texts(layers),
        })));

    /// <summary>Has compressed layers and no Docker manifest. Its index also lists a platform that was never pulled.</summary>
    public static byte[] Oci(string tag, params byte[][] layers) => Oci(tag, Gzip, layers);

    public static byte[] Oci(string tag, Func<byte[], byte[]> compress, params byte[][] layers)
    {
        var blobs = layers.Select(compress).ToArray();
        var config = Config(layers);
        var manifest = Json(new JsonObject
        {
            ["config"] = Descriptor(config), ["layers"] = new JsonArray([.. blobs.Select(Descriptor)]),
        });
        var index = Json(new JsonObject { ["manifests"] = new JsonArray(Descriptor([1]), Descriptor(manifest)) });
        var top = Descriptor(index);
        top["annotations"] = new JsonObject { ["io.containerd.image.name"] = tag };
        return Tar(
        [
            Entry("index.json", Json(new JsonObject { ["manifests"] = new JsonArray(top) })),
            .. blobs.Concat([config, manifest, index]).Select(blob => Entry($"blobs/{Digest(blob).Replace(':', '/')}", blob)),
        ]);
    }

    public static byte[] Gzip(byte[] content)
    {
        using var output = new MemoryStream();
        using (var gzip = new GZipStream(output, CompressionLevel.Fastest, leaveOpen: true))
            gzip.Write(content);
        return output.ToArray();
    }

    public static byte[] Zstd(byte[] content)
    {
        using var output = new MemoryStream();
        using (var zstd = new ZstandardStream(output, CompressionLevel.Fastest, leaveOpen: true))
            zstd.Write(content);
        return output.ToArray();
    }

    public static TarEntry Entry(string name, byte[] content) => new UstarTarEntry(TarEntryType.RegularFile, name)
    {
        DataStream = new MemoryStream(content), ModificationTime = DateTimeOffset.UnixEpoch,
        Mode = UnixFileMode.UserRead | UnixFileMode.UserExecute,
    };

    public static byte[] Tar(params TarEntry[] entries)
    {
        using var output = new MemoryStream();
        using (var tar = new TarWriter(output, leaveOpen: true))
            foreach (var entry in entries)
                tar.WriteEntry(entry);
        return output.ToArray();
    }

    private static JsonNode Descriptor(byte[] blob) => new JsonObject { ["digest"] = Digest(blob), ["size"] = blob.Length };

    private static JsonArray Texts(IEnumerable<string> texts) => [.. texts.Select(text => JsonValue.Create(text))];

    private static byte[] Json(JsonNode json) => Encoding.UTF8.GetBytes(json.ToJsonString());

    public static byte[] Transfer(byte[] tar, int omitted)
    {
        using var archive = new MemoryStream(tar);
        var image = ImageArchive.Read(archive).Single();
        byte[] transfer = [.. ImageTransfer.Encode(archive, image, omitted).SelectMany(chunk => chunk.ToArray())];
        Assert.That(transfer, Has.Length.EqualTo(ImageTransfer.LengthOf(image, omitted)));
        return transfer;
    }
}
