using Docker.DotNet.Models;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Images;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>The engine has an image of namespace red. Like a real one, it does not verify a layer that it has.</summary>
[TestFixture("overlay2")]
[TestFixture("io.containerd.snapshotter.v1")]
public sealed class PrivateLayerTests(string driver)
{
    private static readonly byte[] Red = RandomLayer(1, 300_000);

    private FakeEngine _engine = null!;
    private EngineClient _client = null!;
    private ImageStore _store = null!;
    private string _ledger = "";

    [SetUp]
    public async Task StartAsync()
    {
        _ledger = Path.GetTempFileName();
        _engine = await FakeEngine.StartAsync(RespondAsync);
        _client = _engine.Client();
        _store = new ImageStore(_client, _ledger, TimeProvider.System, NullLogger.Instance);
        _store.SetEngineInfo(new SystemInfoResponse { DriverStatus = [["driver-type", driver]] });
        Assert.That(await ImportAsync("red", [Red], [Red], 0));
    }

    [TearDown]
    public async Task StopAsync()
    {
        _client.Dispose();
        await _engine.DisposeAsync();
        File.Delete(_ledger);
    }

    [Test]
    public async Task Only_the_own_namespace_may_omit_a_layer([Values("red", "blue")] string space, [Values] bool isSameImage)
    {
        byte[][] layers = isSameImage ? [Red] : [Red, Layer("more", "1")];
        var present = await _store.CountPresentLayersAsync(Reference(space, layers), [.. layers.Select(Digest)], default);
        Assert.That((present, await ImportAsync(space, layers, layers, 1)), Is.EqualTo(space == "red" ? (1, true) : (0, false)));
    }

    [Test]
    public async Task A_sent_layer_must_match_its_digest([Values] bool isCompressed)
    {
        var other = RandomLayer(2, 300_000);
        await Assert.ThatAsync(
            () => ImportAsync("blue", [Red], [isCompressed ? Gzip(other) : other], 0),
            Throws.TypeOf<InvalidDataException>().With.Message.Contains("layer 1 does not match its digest"));
        Assert.That(await ImportAsync("blue", [Red], [isCompressed ? Gzip(Red) : Red], 0));
    }

    [Test]
    public Task An_empty_or_corrupt_layer_is_refused([Values("", "1f8b0000", "28b52ffd")] string hex) => Assert.ThatAsync(
        () => ImportAsync("blue", [Red], [Convert.FromHexString(hex)], 0), Throws.TypeOf<InvalidDataException>());

    private static string Reference(string space, byte[][] layers) =>
        $"swarmnet-ns_{space}_app:1@{PushedReference.DigestOf(Config(layers))}";

    private async Task<bool> ImportAsync(string space, byte[][] listed, byte[][] sent, int omitted)
    {
        var files = sent.Select((layer, index) => Entry($"{index}.tar", layer)).ToArray();
        var archive = Tar([.. files, Entry("config.json", Config(listed)), Manifest(null, files.Select(file => file.Name))]);
        using var transfer = new MemoryStream(ImageArchives.Transfer(archive, omitted));
        return await _store.ImportAsync(new() { Image = Reference(space, listed) }, transfer, _ => true, default);
    }

    private static async Task RespondAsync(HttpContext http)
    {
        await http.Request.Body.CopyToAsync(Stream.Null);
        var image = $$"""{"Id":"red","RepoTags":["swarmnet-ns_red_app:1"],"RootFS":{"Layers":["{{Digest(Red)}}"]} }""";
        await http.Json(http.Request.Path.Value!.EndsWith("/images/json", StringComparison.Ordinal) ? $"[{image}]" : image);
    }
}
