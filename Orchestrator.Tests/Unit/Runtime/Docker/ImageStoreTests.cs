using Docker.DotNet.Models;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Images;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ImageStoreTests
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarmnet-ledger-").FullName;
    private readonly FakeTimeProvider _time = new();
    private volatile int _inspectStatus = 404;

    private string Ledger => Path.Combine(_directory, "images.json");

    [TearDown]
    public void RemoveLedger() => Directory.Delete(_directory, recursive: true);

    [TestCase("/run/containerd/containerd.sock", true)]
    [TestCase("/var/run/docker/containerd/containerd.sock", false)]
    public async Task The_system_containerd_is_measured_only_if_the_engine_uses_it(string socket, bool isMeasured)
    {
        await using var engine = await FakeEngine.StartAsync(RespondAsync);
        using var client = engine.Client(time: _time);
        var store = Store(client);
        store.SetEngineInfo(new SystemInfoResponse
        {
            DriverStatus = [["driver-type", "io.containerd.snapshotter.v1"]], Containerd = new() { Address = socket },
        });
        Assert.That(store.Directories.Contains("/var/lib/containerd"), Is.EqualTo(isMeasured));
    }

    [Test]
    public async Task A_pull_whose_inspection_fails_is_recorded_at_the_next_listing()
    {
        await using var engine = await FakeEngine.StartAsync(RespondAsync);
        using var client = engine.Client(time: _time);
        var store = Store(client);
        await Assert.ThatAsync(() => store.TrackPullAsync("app:1", PullAsync, default), Throws.InstanceOf<RuntimeException>());
        await ReconcileAsync(store, "app:1");
        Assert.That(new ImageRecords(Ledger, NullLogger.Instance).Entries.Single().Id, Is.EqualTo("new"));

        Task<string> PullAsync()
        {
            _inspectStatus = 500;
            return Task.FromResult("");
        }
    }

    [Test]
    public async Task A_load_whose_inspection_fails_is_recorded_without_its_tag_at_the_next_listing()
    {
        await using var engine = await FakeEngine.StartAsync(RespondAsync);
        using var client = engine.Client(time: _time);
        var (store, layer) = (Store(client), Layer("version", "1"));
        var request = new ImageStreamRequest { Image = "app:1@" + PushedReference.DigestOf(Config([layer])), TaggedAt = 1 };
        using var transfer = new MemoryStream(ImageArchives.Transfer(Legacy("app:1", layer), 0));
        _inspectStatus = 500;
        await Assert.ThatAsync(() => store.ImportAsync(request, transfer, _ => true, default), Throws.InstanceOf<RuntimeException>());
        await ReconcileAsync(store, PushedReference.EngineNameOf(request.Image));
        Assert.That(store.Pushed.Select(image => (image.Reference, image.TaggedAt)), Is.EqualTo(new[] { (request.Image, 0L) }));
    }

    [TestCase("new", "a b c", 2)]
    [TestCase("new", "a c b", 1)]
    [TestCase("new", "b", 0)]
    [TestCase("replaced", "a b c", 0)]
    public async Task The_containerd_store_has_the_lowest_layers_of_a_recorded_image(string id, string layers, int present)
    {
        LayerBlob[] blobs = [new("a", "tar", "x", 1), new("b", "tar", "y", 2)];
        new ImageRecords(Ledger, NullLogger.Instance).Update(_ =>
            [new("old:1", "new", default), new("app:1", id, default, Blobs: blobs)]);
        await using var engine = await FakeEngine.StartAsync(RespondAsync);
        using var client = engine.Client(time: _time);
        var store = Store(client);
        store.SetEngineInfo(new SystemInfoResponse { DriverStatus = [["driver-type", "io.containerd.snapshotter.v1"]] });
        _inspectStatus = 200;
        Assert.That(
            await store.CountPresentLayersAsync("app:2@" + PushedReference.DigestOf([]), [.. layers.Split(' ')], default),
            Is.EqualTo(present));
    }

    [TestCase("app:1", true, true)]
    [TestCase("app:1", false, false)]
    [TestCase("swarmnet-ns_red_app:1", true, false)]
    [TestCase("swarmnet-ns_red_app:1", true, true, true)]
    public async Task An_empty_transfer_takes_only_a_permitted_image_whose_ID_is_the_digest(
        string tag, bool isSame, bool isStored, bool usesAny = false)
    {
        var digest = $"sha256:{new string('a', 64)}";
        var json = $$"""{"Id":"{{(isSame ? digest : "sha256:b")}}","Os":"linux","Architecture":"arm64"}""";
        await using var engine = await FakeEngine.StartAsync(http => http.Json(json));
        using var client = engine.Client(time: _time);
        var (store, image) = (Store(client), $"{tag}@{PushedReference.Mark(digest)}");
        Assert.That(await store.HasContentAsync(image, usesAny, default), Is.EqualTo(isStored));
        Assert.That(await store.ImportAsync(new() { Image = image, TaggedAt = 1, MayUseAnyContent = usesAny }, Stream.Null, _ => true, default), Is.EqualTo(isStored));
        Assert.That(store.Pushed.Select(pushed => pushed.Platform.Architecture), isStored ? Is.EqualTo(["arm64"]) : Is.Empty);
    }

    [Test]
    public async Task An_export_ends_when_the_engine_stalls()
    {
        await using var engine = await FakeEngine.StartAsync(http => http.Hang());
        using var client = engine.Client(time: _time);
        var saving = new EngineImages(client, _time).SaveAsync("app:1", Stream.Null, default);
        await Eventually.True("the request", () => engine.Requests.Any(line => line.Contains("/get", StringComparison.Ordinal)));
        _time.Advance(TimeSpan.FromMinutes(10));
        await Assert.ThatAsync(() => saving.WaitAsync(Eventually.Patience), Throws.TypeOf<IOException>().With.Message.Contains("stalled"));
    }

    [Test]
    public async Task An_archive_counts_as_saved_only_after_a_successful_fsync()
    {
        const uint NamedPipe = 0x1000 | (uint)DurableFile.OwnerOnly; // accepts writes, but fails fsync
        await using var engine = await FakeEngine.StartAsync(http => http.Json("{}"));
        using var client = engine.Client(time: _time);
        var archives = new SavedImages(new EngineImages(client, _time), _directory);
        var image = new ImageRecord("app:1", "sha256:a", default, Pushed: "app:1@sha256:b");

        await Assert.ThatAsync(
            () => archives.ReconcileAsync([image], BreakDisk, default),
            Throws.TypeOf<RuntimeException>().With.Message.Contains("cannot sync"));
        Assert.That(archives.Has(image), Is.False);

        await archives.ReconcileAsync([image], (_, _) => true, default);
        Assert.That(Directory.GetFiles(_directory).Select(File.ReadAllText), Is.EqualTo(["{}"]));
        Assert.That(archives.Has(image));

        static bool BreakDisk(string directory, long size) =>
            LibC.mknodat(LibC.AT_FDCWD, LibC.CString($"{directory}/a.tar.partial"), NamedPipe, 0) == 0;
    }

    private ImageStore Store(EngineClient client) => new(client, Ledger, _time, NullLogger.Instance);

    private Task<IList<ImagesListResponse>> ReconcileAsync(ImageStore store, string tag)
    {
        _inspectStatus = 200;
        return store.ReconcileAsync(_ => Task.FromResult<IList<ImagesListResponse>>([new() { ID = "new", RepoTags = [tag] }]), default);
    }

    private async Task RespondAsync(HttpContext http)
    {
        await http.Request.Body.CopyToAsync(Stream.Null);
        if (http.Request.Method == "POST")
            await http.Json("{}");
        else if (http.Request.Path.Value!.EndsWith("/images/json", StringComparison.Ordinal))
            await http.Json("[]");
        else
            await http.Json("""{"Id":"new","message":"no"}""", _inspectStatus);
    }
}
