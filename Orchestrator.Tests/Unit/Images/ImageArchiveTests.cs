using System.Formats.Tar;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Unit.Images;

public sealed class ImageArchiveTests
{
    private static readonly byte[] Base = Layer("base", "lower");
    private static readonly byte[] Top = Layer("version", "1");

    private static readonly Dictionary<string, Func<byte[], byte[]>> Compressions = new()
    {
        ["gzip"] = Gzip,
        ["zstd"] = Zstd,
        // Many frames, and then a skippable frame of two bytes.
        ["zstd:chunked"] = layer =>
            [.. layer.Chunk(30_000).SelectMany(Zstd), .. Convert.FromHexString("502a4d18020000000102")],
    };

    [Test]
    public void A_legacy_archive_resolves_the_link_of_a_repeated_layer()
    {
        var tar = Legacy("app:1", Base, Top, Base);
        var image = Read(tar).Single();
        Assert.That(image.Names, Is.EqualTo(new[] { "app:1" }));
        Assert.That(LayersOf(tar, image), Is.EqualTo(new[] { Base, Top, Base }));
    }

    [Test]
    public void An_OCI_index_may_list_platforms_that_the_archive_lacks()
    {
        var tar = Oci("docker.io/library/app:1", Base, Top);
        var image = Read(tar).Single();
        Assert.That(image.Names, Is.EqualTo(new[] { "docker.io/library/app:1" }));
        Assert.That(LayersOf(tar, image), Is.EqualTo(new[] { Gzip(Base), Gzip(Top) }));
        Assert.That(image.Config.Digest, Is.EqualTo(Read(Legacy("app:1", Base, Top)).Single().Config.Digest));
    }

    [TestCase(TarEntryType.RegularFile, "../escaped", "")]
    [TestCase(TarEntryType.RegularFile, "a/../../escaped", "")]
    [TestCase(TarEntryType.RegularFile, "/escaped", "")]
    [TestCase(TarEntryType.SymbolicLink, "a/layer.tar", "../../escaped")]
    [TestCase(TarEntryType.SymbolicLink, "a", "/escaped")]
    [TestCase(TarEntryType.HardLink, "a/layer.tar", "../escaped")]
    public void An_entry_that_leads_outside_the_archive_is_rejected(TarEntryType type, string name, string target)
    {
        var entry = new PaxTarEntry(type, name);
        if (target.Length > 0)
            entry.LinkName = target;
        AssertRejected(Tar(entry, Entry("config.json", Config([])), Manifest("app:1", [])), "leads outside the archive");
    }

    [TestCase("../escaped", "leads outside the archive")]
    [TestCase("/escaped", "leads outside the archive")]
    [TestCase("absent.tar", "lacks the file \"absent.tar\"")]
    [TestCase("loop", "lacks the file \"loop\"")]
    public void A_manifest_can_name_only_files_of_the_archive(string layer, string error) => AssertRejected(
        Tar(new PaxTarEntry(TarEntryType.SymbolicLink, "loop") { LinkName = "loop" }, Entry("config.json", Config([Base])),
            Manifest("app:1", [layer])),
        error);

    [Test]
    public void A_file_system_export_is_not_an_image() => AssertRejected(Base, "create it with docker save");

    [Test]
    public void A_damaged_archive_is_read_or_rejected_with_a_reason([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        var original = seed % 2 == 0 ? Legacy("app:1", Base, Top, Base) : Oci("app:1", Base, Top);
        var used = Enumerable.Range(0, original.Length).Where(at => original[at] != 0).ToArray();
        var rejected = 0;
        for (var round = 0; round < 500; round++)
        {
            var tar = original.ToArray();
            for (var changes = random.Next(4); changes >= 0; changes--)
                tar[used[random.Next(used.Length)]] = (byte)random.Next(256);
            tar = round % 4 == 0 ? tar[..random.Next(tar.Length)] : tar;
            try
            {
                Assert.That(Read(tar).SelectMany(image => image.Layers).Select(layer => layer.Offset + layer.Length),
                    Is.All.LessThanOrEqualTo(tar.Length));
            }
            catch (InvalidDataException)
            {
                rejected++;
            }
        }
        Assert.That(rejected, Is.Positive);
    }

    [Test]
    public async Task A_transfer_becomes_an_archive_with_only_the_receivers_names([Values(0, 1, 2)] int omitted)
    {
        byte[][] layers = [RandomLayer(1, 200_000), Gzip(Top)];
        using var output = new MemoryStream();
        await ConvertAsync(ImageArchives.Transfer(Legacy("chosen/by:sender", layers), omitted), output);
        var files = FilesOf(output);
        Assert.That(files.Keys, Is.EqualTo(new[] { "0.tar", "1.tar", "config.json", "manifest.json" }[omitted..]));
        Assert.That(files.Values.SkipLast(1), Is.EqualTo(layers.Skip(omitted).Append(Config(layers))));
        Assert.That(Encoding.UTF8.GetString(files["manifest.json"]),
            Is.EqualTo("""[{"Config":"config.json","RepoTags":["app:v"],"Layers":["0.tar","1.tar"]}]"""));
    }

    [Test]
    public async Task An_OCI_archive_refers_to_the_stored_blob_of_an_omitted_layer()
    {
        const string tar = "application/vnd.oci.image.layer.v1.tar";
        byte[][] layers = [Base, RandomLayer(1, 200_000), Top];
        byte[][] sent = [Base, layers[1], Gzip(Top)];
        var stored = new LayerBlob(Digest(Base), tar + "+gzip", Digest(Gzip(Base)), Gzip(Base).Length);
        var archive = Tar(
            [.. sent.Select((blob, i) => Entry($"{i}", blob)), Entry("config.json", Config(layers)), Manifest("app:1", ["0", "1", "2"])]);
        List<LayerBlob> blobs = [stored];
        using var output = new MemoryStream();
        await ConvertAsync(ImageArchives.Transfer(archive, 1), output, blobs);
        Assert.That(blobs, Is.EqualTo(new[]
        {
            stored, new(Digest(layers[1]), tar, Digest(sent[1]), sent[1].Length),
            new(Digest(Top), tar + "+gzip", Digest(sent[2]), sent[2].Length),
        }));

        var files = FilesOf(output);
        Assert.That(files.Values.Take(2), Is.EqualTo(sent[1..]));
        Assert.That(files.Keys.Last(), Is.EqualTo("index.json"));
        var listed = JsonNode.Parse(files["index.json"])!["manifests"]![0]!;
        Assert.That((string?)listed["annotations"]!["io.containerd.image.name"], Is.EqualTo("docker.io/library/app:v"));
        var manifest = JsonNode.Parse(Blob(listed))!;
        Assert.That(Blob(manifest["config"]!), Is.EqualTo(Config(layers)));
        Assert.That(
            manifest["layers"]!.AsArray().Select((layer, i) => new LayerBlob(
                Digest(layers[i]), (string)layer!["mediaType"]!, (string)layer["digest"]!, (long)layer["size"]!)),
            Is.EqualTo(blobs));

        byte[] Blob(JsonNode descriptor) => files["blobs/" + ((string)descriptor["digest"]!).Replace(':', '/')];
    }

    [TestCase("gzip")]
    [TestCase("zstd")]
    [TestCase("zstd:chunked")]
    public async Task The_required_space_counts_the_unpacked_size_of_compressed_layers(string compression)
    {
        byte[][] layers = [Layer("zeros", new byte[3_000_000]), Layer("more", new byte[2_000_000])];
        var archive = Oci("app:1", Compressions[compression], layers);
        Assert.That(archive, Has.Length.LessThan(500_000));
        var required = await ReceiveAsync(archive, verifies: false);
        Assert.That(required.Max(), Is.EqualTo(layers.Sum(layer => layer.Length)));
    }

    [TestCase("gzip")]
    [TestCase("zstd")]
    [TestCase("zstd:chunked")]
    public async Task A_compressed_layer_is_verified_by_its_unpacked_content(string compression)
    {
        var (layer, compress) = (RandomLayer(1, 200_000), Compressions[compression]);
        await ReceiveAsync(Oci("app:1", compress, layer), verifies: true);
        foreach (var sent in (byte[][])[compress(Top), compress(layer)[..100_000], [.. compress(layer)[..4], .. layer]])
            await Assert.ThatAsync(() => ReceiveAsync(Oci("app:1", _ => sent, layer), verifies: true),
                Throws.TypeOf<InvalidDataException>().With.Message.Contains("layer 1 does not match its digest"));
    }

    [Test]
    public async Task A_zstd_layer_whose_window_is_too_large_counts_with_its_compressed_size()
    {
        byte[] sent = [.. Convert.FromHexString("28b52ffd0090"), .. new byte[200_000]]; // a window of 256 MiB
        var required = await ReceiveAsync(Oci("app:1", _ => sent, Base), verifies: false);
        Assert.That(required[^1], Is.EqualTo(sent.Length));
    }

    [TestCase("", "tar")]
    [TestCase("1f", "tar")]
    [TestCase("1f8b08", "tar+gzip")]
    [TestCase("28b52ffd00", "tar+zstd")]
    public void The_first_bytes_of_a_layer_determine_its_media_type(string start, string suffix) =>
        Assert.That(OciLayout.MediaTypeOf(Convert.FromHexString(start)), Is.EqualTo($"application/vnd.oci.image.layer.v1.{suffix}"));

    [Test]
    public async Task An_interrupted_transfer_never_yields_a_manifest()
    {
        var transfer = ImageArchives.Transfer(Legacy("app:1", Base, Top), 0);
        for (var length = transfer.Length - 1; length >= 0; length -= 37)
        {
            using var output = new MemoryStream();
            await Assert.ThatAsync(() => ConvertAsync(transfer[..length], output), Throws.InstanceOf<EndOfStreamException>());
            Assert.That(Encoding.Latin1.GetString(output.ToArray()), Does.Not.Contain("manifest.json"));
        }
    }

    [TestCase("app", "app:latest", "app")]
    [TestCase("docker.io/library/app:1", "app:1", "app")]
    [TestCase("registry.local:5000/team/app", "registry.local:5000/team/app:latest", "registry.local:5000/team/app")]
    public void Every_spelling_of_a_name_means_the_same_version(string written, string tag, string repository)
    {
        var digest = PushedReference.DigestOf(Base);
        Assert.That(ImageName.TryParse(written, out var name), Is.True);
        Assert.That(PushedReference.TagOf(name!), Is.EqualTo(tag));
        Assert.That(PushedReference.EngineNameOf(name!.PinnedTo(digest)), Is.EqualTo($"{repository}:swarmnet-{Digest(Base)[7..55]}"));
        Assert.That(PushedReference.IsPushed(name.PinnedTo(Digest(Base))), Is.False);
    }

    /// <returns>the required space at each check</returns>
    private static async Task<List<long>> ReceiveAsync(byte[] archive, bool verifies)
    {
        using var input = new MemoryStream(ImageArchives.Transfer(archive, 0));
        var required = new List<long>();
        var transfer = await ImageTransfer.BeginAsync(input, default) with { VerifiesLayers = verifies };
        await transfer.WriteArchiveAsync(input, Stream.Null, "app:v", null, required.Add, () => { }, default);
        return required;
    }

    private static async Task ConvertAsync(byte[] transfer, Stream output, List<LayerBlob>? blobs = null)
    {
        using var input = new MemoryStream(transfer);
        await (await ImageTransfer.BeginAsync(input, default)).WriteArchiveAsync(input, output, "app:v", blobs, _ => { }, () => { }, default);
    }

    private static OrderedDictionary<string, byte[]> FilesOf(MemoryStream tar)
    {
        tar.Position = 0;
        using var reader = new TarReader(tar, leaveOpen: true);
        var files = new OrderedDictionary<string, byte[]>();
        while (reader.GetNextEntry() is { } entry)
            entry.DataStream!.ReadExactly(files[entry.Name] = new byte[entry.Length]);
        return files;
    }

    private static IEnumerable<byte[]> LayersOf(byte[] tar, ArchivedImage image) =>
        image.Layers.Select(layer => tar.AsSpan((int)layer.Offset, (int)layer.Length).ToArray());

    private static void AssertRejected(byte[] tar, string error) =>
        Assert.That(() => Read(tar), Throws.TypeOf<InvalidDataException>().With.Message.Contains(error));

    private static ImmutableArray<ArchivedImage> Read(byte[] tar)
    {
        using var stream = new MemoryStream(tar);
        return ImageArchive.Read(stream);
    }
}
