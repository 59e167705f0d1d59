using Orchestrator.Control.Store;
using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.LogArchive;
using static Orchestrator.Tests.Unit.LogArchive.ArchiveHost;

namespace Orchestrator.Tests.Unit.LogArchive;

public sealed class ArchiveStoreTests
{
    private static readonly ArchiveSource Web = Source("web", "t1");

    private readonly Random _random = new(1);
    private FakeTimeProvider _clock = null!;
    private ArchiveHost _host = null!;

    private DateTimeOffset Now => _clock.GetUtcNow();

    [SetUp]
    public void Begin() => _host = new(_clock = new());

    [TearDown]
    public void End() => _host.Dispose();

    [Test]
    public async Task Sources_are_merged_by_time_and_survive_a_restart()
    {
        await _host.AddAsync(Block(Web, 0, Now, "a"), Block(Web, 1, Now.AddSeconds(2), "c"));
        await _host.AddAsync(Block(Source("web", "t2"), 0, Now.AddSeconds(1), "b"));
        _host.Restart();
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["a", "b", "c"]));
        Assert.That(await _host.ReadAsync(narrow: all => all with { IsNewestFirst = true }), Is.EqualTo(["c", "b", "a"]));
        Assert.That(
            await _host.ReadAsync(narrow: all => all with { Since = Now.AddSeconds(1), Until = Now.AddSeconds(1) }),
            Is.EqualTo(["b"]));
    }

    [Test]
    public async Task Files_are_encrypted_and_a_new_key_keeps_the_old_lines()
    {
        var block = Block(Web, 0, Now, "secret");
        await _host.AddAsync(block);
        _host.Store.Files.Keys.Rotate();
        await _host.AddAsync(Block(Web, 1, Now.AddSeconds(1), "later"));
        _host.Restart();
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["secret", "later"]));
        Assert.That((await File.ReadAllBytesAsync(_host.Segments.Single())).AsSpan().IndexOf(block.Data.Span), Is.EqualTo(-1));
        File.Delete(Path.Combine(_host.Folder, "keys"));
        _host.Restart();
        Assert.That(await _host.ReadAsync(), Is.Empty);
    }

    [Test]
    public async Task Repeated_and_overlapping_blocks_give_each_line_once()
    {
        await _host.AddAsync(Block(Web, 0, Now, "0", "1"));
        await _host.AddAsync(Block(Web, 0, Now, "0", "1"), Block(Web, 1, Now.AddTicks(1), "1", "2"));
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["0", "1", "2"]));
    }

    [Test]
    public async Task A_source_keeps_its_order_if_the_times_of_its_streams_do_not()
    {
        var first = new BlockBuilder(0);
        first.Add(new(0, Now.AddTicks(10), RecordKind.Stdout, "0\n"u8.ToArray()));
        first.Add(new(1, Now.AddTicks(5), RecordKind.Stderr, "1\n"u8.ToArray()));
        await _host.AddAsync(first.Build(new() { Source = Web }), Block(Web, 2, Now.AddTicks(6), "2"));
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["0", "1", "2"]));
    }

    [Test]
    public async Task The_single_lines_of_a_quiet_task_are_compacted()
    {
        for (var line = 0; line < 1000; line++)
            await _host.AddAsync(Block(Web, line, Now.AddTicks(line), $"GET /health {line}"));
        Assert.That(new FileInfo(_host.Segments.Single()).Length, Is.LessThan(60_000), "each run has 300 bytes");
        Assert.That(await _host.ReadAsync(), Is.EqualTo(Enumerable.Range(0, 1000).Select(line => $"GET /health {line}")));
    }

    [Test]
    public async Task A_query_reads_only_the_records_of_its_snapshot()
    {
        await _host.AddAsync(Block(Web, 0, Now, "before"));
        var view = await _host.ViewAsync();
        for (var line = 1; line < 200; line++)
            await _host.AddAsync(Block(Web, line, Now.AddTicks(line), "after"));
        Assert.That(await view.ReadAsync(new(view.Groups), default).CountAsync(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_period_opens_only_its_own_segments()
    {
        await _host.AddAsync(Block(Web, 0, Now.AddDays(-3), "old"), Block(Web, 1, Now, "new"));
        File.Delete(_host.Segments[0]);
        Assert.That(await _host.ReadAsync(narrow: all => all with { Since = Now.AddHours(-1) }), Is.EqualTo(["new"]));
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["gap", "new"]));
    }

    [Test]
    public async Task A_torn_write_is_cut_off_and_accepted_again([Values] bool isZeroed)
    {
        await _host.AddAsync(Block(Web, 0, Now, "kept"));
        await _host.AddAsync(Block(Web, 1, Now.AddSeconds(1), "torn"));
        var bytes = await File.ReadAllBytesAsync(_host.Segments.Single());
        await File.WriteAllBytesAsync(_host.Segments.Single(), [.. bytes[..^5], .. new byte[isZeroed ? 5 : 0]]);
        Assert.That(await _host.ReadAsync(), Does.Contain("gap").And.Contain("kept"));
        _host.Restart();
        await _host.AddAsync(Block(Web, 1, Now.AddSeconds(1), "torn"));
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["kept", "torn"]));
    }

    [Test]
    public async Task A_noisy_service_displaces_only_its_own_oldest_lines()
    {
        _host.Store.Limits = ArchiveLimits.Default with { Bytes = 1 << 20 };
        await _host.AddAsync(Block(Web, 0, Now, "the first error"));
        var last = await FloodAsync(0, 200);
        _host.Restart();
        Assert.That(_host.Segments.Sum(path => new FileInfo(path).Length), Is.InRange(900_000, 1 << 20));
        Assert.That(await _host.ReadAsync("web"), Is.EqualTo(["the first error"]));
        Assert.That((await _host.ReadAsync("noisy"))[^1], Is.EqualTo(last));
        Assert.That((await _host.ViewAsync()).Displaced(null).Select(floor => floor.Group.Name), Is.EqualTo(["noisy"]));
    }

    [Test]
    public async Task A_flood_does_not_displace_the_larger_history_of_a_steady_service()
    {
        _host.Store.Limits = ArchiveLimits.Default with { Bytes = 1 << 20 };
        var random = new Random(1);
        for (var hour = 0; hour < 80; hour++, _clock.Advance(TimeSpan.FromHours(1)))
            await _host.AddAsync(Block(Web, hour, Now, random.GetHexString(16_000)));
        Assert.That((await _host.Store.ReadIndexAsync(default)).LimitedBytes, Is.InRange(600_000, 900_000));
        await FloodAsync(0, 200);
        Assert.That((await _host.ViewAsync()).Displaced(null).Select(floor => floor.Group.Name), Is.EqualTo(["noisy"]));
    }

    [Test]
    public async Task On_a_low_disk_the_archive_keeps_its_size_and_on_a_full_one_it_accepts_nothing()
    {
        await FloodAsync(0, 600);
        var size = (await _host.Store.ReadIndexAsync(default)).LimitedBytes;
        _host.Disk = _host.Disk with { FreeBytes = 1L << 30 };
        await FloodAsync(600, 300);
        Assert.That((await _host.Store.ReadIndexAsync(default)).LimitedBytes, Is.InRange(size / 2, size + 32_768));
        _host.Disk = _host.Disk with { FreeBytes = 1 << 20 };
        await Assert.ThrowsAsync<IOException>(() => _host.AddAsync(Block(Web, 0, Now, "refused")));
        Assert.That((await _host.ViewAsync()).Limitations().Single(), Does.EndWith("the disk is full"));
    }

    [Test]
    public async Task Lines_expire_and_audit_entries_do_not()
    {
        var audit = Source("node1") with { Group = new() { Kind = ArchiveKind.AuditChanges, Name = "node1" } };
        await _host.AddAsync(Block(Web, 0, Now, "line"), Block(audit, 0, Now.AddSeconds(1), "entry"));
        _clock.Advance(TimeSpan.FromDays(13));
        await _host.Store.ExpireAsync(_ => default, default);
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["line", "entry"]));
        _clock.Advance(TimeSpan.FromDays(2));
        await _host.Store.ExpireAsync(_ => default, default);
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["entry"]));
    }

    [Test]
    public async Task The_lines_of_a_removed_namespace_are_deleted_only_by_a_confirmed_state()
    {
        await using var api = await ApiHost.StartManagerAsync();
        await api.ApplyAsync(Change.Create(new ClusterNamespace { Name = "kept", Meta = ObjectMeta.New(Now.AddDays(-1)) }));
        await _host.AddAsync(Block(Source("db", ns: "gone"), 0, Now, "a"), Block(Source("db", ns: "kept"), 0, Now.AddTicks(1), "b"));
        var hasQuorum = false;
        var upkeep = new ArchiveUpkeep(
            _host.Store, api.Store, _ => hasQuorum ? default : throw new IOException("no quorum"), _clock);
        await upkeep.RoundAsync(default);
        Assert.That(await _host.ReadAsync("db"), Is.EqualTo(["a", "b"]));
        hasQuorum = true;
        await upkeep.RoundAsync(default);
        Assert.That(await _host.ReadAsync("db"), Is.EqualTo(["b"]));
    }

    [Test]
    public async Task Missing_numbers_are_a_gap_until_another_manager_supplies_them()
    {
        using var other = new ArchiveHost(_clock);
        ArchiveBlock[] blocks = [.. Enumerable.Range(0, 3).Select(line => Block(Web, line, Now.AddSeconds(line), $"{line}"))];
        await other.AddAsync(blocks);
        await _host.AddAsync(blocks[0], blocks[2]);
        Assert.That(await HolesAsync(), Is.EqualTo([(Now, Now.AddSeconds(2))]));
        await _host.CopyFromAsync(other);
        Assert.That(await HolesAsync(), Is.Empty);
        Assert.That(await _host.ReadAsync(), Is.EqualTo(["0", "1", "2"]));

        async Task<List<(DateTimeOffset, DateTimeOffset)>> HolesAsync()
        {
            var view = await _host.ViewAsync();
            return [.. view.Holes(view.Sources.Single(), new(view.Groups)).Select(hole => (hole.From, hole.Time))];
        }
    }

    [Test]
    public async Task A_copy_into_a_smaller_archive_ends_with_the_newest_lines()
    {
        var last = await FloodAsync(0, 500);
        using var small = new ArchiveHost(_clock);
        small.Store.Limits = ArchiveLimits.Default with { Bytes = 1 << 20 };
        await small.CopyFromAsync(_host);
        Assert.That((await small.ReadAsync())[^1], Is.EqualTo(last));
    }

    [Test]
    public void A_node_may_send_only_its_own_lines_and_audit_entries()
    {
        var node = new NodeId("node1");
        Assert.That(ArchiveEndpoint.IsValid(Block(Web, 0, Now, "a"), node));
        ArchiveSource[] foreign =
        [
            Web with { NodeId = "node2" }, Web with { Id = "node2/x" }, Web with { Group = ArchivedEvents.Source.Group },
            Web with { Group = new() { Kind = ArchiveKind.AuditChanges, Name = "node2" } },
        ];
        Assert.That(foreign.Where(source => ArchiveEndpoint.IsValid(Block(source, 0, Now, "a"), node)), Is.Empty);
    }

    [TestCase("swarmnet.log-retention", "72h", true)]
    [TestCase("swarmnet.log-retention", "0", true)]
    [TestCase("swarmnet.log-retention", "soon", false)]
    [TestCase("swarmnet.log-archive-size", "10g", true)]
    [TestCase("swarmnet.log-archive-size", "10k", false)]
    public void Settings_are_validated(string label, string value, bool isValid)
    {
        var spec = new ClusterSpec { Labels = StringMap.Empty.Add(label, value) };
        Assert.That(ArchiveLimits.ProblemOf(spec) is null, Is.EqualTo(isValid));
        Assert.That(ArchiveLimits.Of(spec) != ArchiveLimits.Default, Is.EqualTo(isValid));
    }

    /// <summary>Adds lines that occupy 16 KiB each.</summary>
    /// <returns>the last one</returns>
    private async Task<string> FloodAsync(int first, int count)
    {
        var (noise, line) = (new byte[16 << 10], "");
        for (var number = first; number < first + count; number++)
        {
            _random.NextBytes(noise);
            _clock.Advance(TimeSpan.FromSeconds(1));
            await _host.AddAsync(Block(Source("noisy", "t2"), number, Now, line = Convert.ToBase64String(noise)));
        }
        return line;
    }
}
