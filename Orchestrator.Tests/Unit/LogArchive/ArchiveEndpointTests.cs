using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Unit.LogArchive.ArchiveHost;

namespace Orchestrator.Tests.Unit.LogArchive;

/// <summary>The API's routes that read the archive.</summary>
public sealed class ArchiveEndpointTests
{
    private static readonly ArchiveSource Gone = Source("web", "gonetask1");

    private readonly DateTimeOffset _night = TimeProvider.System.GetUtcNow().AddHours(-8);
    private ApiHost _host = null!;
    private ArchiveHost _archive = null!;
    private NodeLogs _nodes = null!;
    private Service _web = null!;

    /// <summary>Exactly the time of the oldest line, which needs no notice.</summary>
    private string Since => $"since={Unix(_night)}";

    [SetUp]
    public async Task StartAsync()
    {
        (_host, _archive, _nodes) = (await ApiHost.StartManagerAsync(), new(TimeProvider.System), new());
        _host.Context.Manager = _host.Context.Manager! with { Archive = _archive.Store, Logs = _nodes };
        _web = await _host.CreateServiceAsync("web");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _archive.Dispose();
    }

    [Test]
    public async Task Only_a_period_shows_a_task_that_has_left_the_history()
    {
        await _archive.AddAsync(Block(Gone, 0, _night, "Traceback"));
        await RunAsync(archived: 0, "fine");
        Assert.That(await LogAsync(Since), Is.EqualTo(["1:Traceback", "1:fine"]));
        Assert.That(await LogAsync($"until={Unix(_night.AddSeconds(1))}"), Is.EqualTo(["1:Traceback"]));
        Assert.That(await LogAsync(""), Is.EqualTo(["1:fine"]));
    }

    [Test]
    public async Task The_node_supplies_only_the_lines_after_the_archived_ones([Range(0, 3)] int archived)
    {
        await RunAsync(archived, "a", "b", "c");
        Assert.That(await LogAsync(""), Is.EqualTo(["1:a", "1:b", "1:c"]));
        Assert.That(_nodes.Requests.Single().ResumePoints, Has.Length.EqualTo(Math.Min(archived, 1)));
    }

    [Test]
    public async Task Lines_that_neither_the_archive_nor_the_node_has_are_a_gap()
    {
        await RunAsync(archived: 1, "a", "b", "c");
        _nodes.Lines.RemoveRange(0, 2);
        Assert.That(await LogAsync(""), Is.EqualTo(
            ["1:a", "2:lines may be missing: the log was rotated before it was read", "1:c"]));
    }

    [Test]
    public async Task The_search_comes_before_the_tail([Values(0, 2, 5)] int archived, [Values("grep", "regex")] string search)
    {
        await RunAsync(archived, "error 1", "error 2", "error 3", "ok", "ok");
        Assert.That(await LogAsync($"{search}=error&tail=2"), Is.EqualTo(["1:error 2", "1:error 3"]));
    }

    [Test]
    public async Task The_search_ignores_colour_codes([Values(0, 3)] int archived, [Values("grep", "regex")] string search)
    {
        await RunAsync(archived, "\e[1;31merror\e[0m: disk full", "error: other", "unfinished \e[");
        Assert.That(await LogAsync($"{search}=error:%20disk"), Is.EqualTo(["1:\e[1;31merror\e[0m: disk full"]));
    }

    [Test]
    public async Task The_tail_counts_for_each_task()
    {
        await _archive.AddAsync(Block(Gone, 0, _night, "a", "b"));
        await RunAsync(archived: 1, "c", "d");
        Assert.That(await LogAsync($"{Since}&tail=1"), Is.EqualTo(["1:b", "1:d"]));
        Assert.That(await LogAsync($"{Since}&tail=0"), Is.Empty);
    }

    [Test]
    public async Task Following_continues_after_the_past_lines()
    {
        var task = await RunAsync(archived: 1, "a", "b");
        _nodes.WhenFollowed = () => _nodes.Lines.Add(_nodes.Lines[^1] with { Text = "c\n"u8.ToArray() }); // the same time
        Assert.That(await FramesAsync($"/tasks/{task.Id}/logs?stdout=1&stderr=1&follow=1"), Is.EqualTo(["1:a", "1:b", "1:c"]));
    }

    [Test]
    public async Task A_start_before_the_oldest_line_is_reported()
    {
        await _archive.AddAsync(Block(Gone, 0, _night, "a"));
        var notice = $"the oldest line is from {ArchiveView.Text(_night)}, after the requested start";
        Assert.That(await LogAsync("since=1"), Is.EqualTo([$"2:{notice}", "1:a"]));
        Assert.That(await LogAsync("since=1&grep=z&gaps=1"), Is.EqualTo([$"3:incomplete log: {notice}"]));
    }

    [Test]
    public async Task A_task_whose_node_never_sent_its_end_is_reported()
    {
        await _archive.AddAsync(Block(Gone, 0, _night, "a") with { IsComplete = false });
        Assert.That(await LogAsync($"{Since}&gaps=1"), Is.EqualTo(
        [
            $"3:incomplete log: task gonetask1 of web on host1: lines after {ArchiveView.Text(_night)} may be missing: "
                + "its node has not sent them",
            "1:a",
        ]));
    }

    [TestCase("/services/old/logs")]
    [TestCase("/services/gonetask2/logs")]
    [TestCase("/tasks/gonetask2/logs")]
    [TestCase("/swarmnet/v1/stacks/shop/logs")]
    public async Task A_removed_service_is_read_with_a_period(string path)
    {
        var source = Source("old", "gonetask2");
        await _archive.AddAsync(Block(source with { Group = source.Group with { Stack = "shop" } }, 0, _night, "a"));
        Assert.That(await FramesAsync($"{path}?stdout=1&{Since}"), Is.EqualTo(["1:a"]));
        Assert.That((await _host.GetAsync($"{path}?stdout=1")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task The_name_of_a_removed_node_selects_its_task_whose_end_is_missing()
    {
        var task = await _host.AddTaskAsync(_web, 1, TaskState.Running, "node1");
        await _archive.AddAsync(Block(Source("web", task.Key), 0, _night, "a") with { IsComplete = false });
        await LogAsync($"{Since}&task=host1");
        Assert.That(_nodes.Requests, Has.Count.EqualTo(1), "the failure of this request reports the gap");
    }

    [Test]
    public async Task A_removed_service_that_has_lost_all_lines_to_the_size_limit_says_so()
    {
        await _archive.AddAsync(Block(Source("old", "gonetask2"), 0, _night, new Random(1).GetHexString(3_000_000)));
        _archive.Store.Limits = ArchiveLimits.Default with { Bytes = 1 << 20 };
        await _archive.Store.ExpireAsync(_ => default, default);
        Assert.That(await FramesAsync($"/services/old/logs?stdout=1&{Since}"), Has.Some.Contain("the size limit"));
    }

    [Test]
    public async Task The_log_of_a_namespace_has_its_running_and_its_removed_services()
    {
        await _archive.AddAsync(
            Block(Source("old", "gonetask2"), 0, _night, "a"), Block(Source("db", "gonetask3", ns: "team"), 0, _night, "b"));
        await RunAsync(archived: 0, "c");
        Assert.That(await FramesAsync($"/swarmnet/v1/logs?stdout=1&{Since}"), Is.EqualTo(["1:a", "1:c"]));
    }

    [Test]
    public async Task The_lines_of_another_namespace_are_not_found()
    {
        await _archive.AddAsync(Block(Source("db", "gonetask2", ns: "team"), 0, _night, "a"));
        foreach (var name in (string[])["db", "gonetask2"])
            Assert.That((await _host.GetAsync($"/services/{name}/logs?stdout=1&since=1")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task Dockers_client_can_inspect_the_task_of_each_line()
    {
        await _archive.AddAsync(Block(Gone, 0, _night, "a"));
        _host.Client.DefaultRequestHeaders.UserAgent.ParseAdd("Docker-Client/28.2.2");
        Assert.That((await _host.GetAsync("/tasks/gonetask1")).Status, Is.EqualTo(404));
        Assert.That((await LogAsync("since=1&details=1"))[1], Is.EqualTo(
            "1:com.docker.swarm.node.id=node1,com.docker.swarm.service.id=webid,com.docker.swarm.task.id=gonetask1,"
            + "com.docker.swarm.node.name=host1,com.docker.swarm.service.name=web,com.docker.swarm.task.slot=1 a"));
        Assert.That((await _host.GetAsync("/tasks/gonetask1")).Body, Does.Contain("\"Slot\":1"));
        Assert.That((await _host.GetAsync("/tasks/archive")).Status, Is.EqualTo(200), "the task of the notice");
    }

    [Test]
    public async Task Events_outlive_the_state([Values] bool isArchived)
    {
        var upkeep = new ArchiveUpkeep(_archive.Store, _host.Store, _ => default, TimeProvider.System);
        foreach (var (name, days) in new[] { ("first", 5), ("second", 3), ("third", 0) })
        {
            var at = TimeProvider.System.GetUtcNow().AddDays(10 - days);
            var config = new Config { Id = new FileId(name), Meta = ApiHost.Now(), Name = name };
            if (isArchived)
                await upkeep.RoundAsync(default);
            await _host.Proposer.ProposeAsync(Transaction.Of([Change.Create(config)]) with { At = at }, default);
        }
        await using var stream = await _host.Client.GetStreamAsync("/events?since=1&gaps=1&filters={\"type\":[\"config\"]}");
        using var lines = new StreamReader(stream);
        List<string> seen = [];
        while (seen is not [.., "third"])
            seen.Add((string)JsonNode.Parse((await lines.ReadLineAsync().WaitAsync(ApiHost.Patience))!)!["Actor"]!["ID"]!);
        Assert.That(string.Join(' ', seen), Is.EqualTo(isArchived ? "first second third" : "swarmnet third"));
    }

    [Test]
    public async Task The_audit_log_has_the_entries_of_a_removed_manager_and_each_entry_once()
    {
        using var local = new TemporaryAuditLog(_host);
        var (old, own) = (Entry("alice", _night), Entry("bob", _night.AddHours(1)));
        local.Log.Append(own);
        await _archive.AddAsync(AuditBlock("node1", old), AuditBlock(FakeNode.Id.Value, own));
        Assert.That(await UsersAsync(""), Is.EqualTo(["alice@node1", "bob@manager1"]));
        Assert.That(await UsersAsync("node=node1"), Is.EqualTo(["alice@node1"]));

        static AuditEntry Entry(string user, DateTimeOffset time) => new() { Time = time, User = user, Result = AuditEntry.Ok };

        static ArchiveBlock AuditBlock(string node, AuditEntry entry) => EntryBlock(
            new() { Id = node, NodeId = node, Hostname = node, Group = new() { Kind = ArchiveKind.AuditChanges, Name = node } },
            (entry.Time, entry));

        async Task<IEnumerable<string>> UsersAsync(string query) =>
            JsonNode.Parse((await _host.GetAsync($"/swarmnet/v1/audit?{query}")).Body)!["Entries"]!.AsArray()
                .Select(entry => $"{entry!["User"]}@{entry["Node"]}");
    }

    [Test]
    public async Task The_access_log_has_the_requests_of_a_removed_node_and_each_request_once()
    {
        AccessLogEntry[] own = [.. Enumerable.Range(1, 3).Select(Request)];
        await _host.ApplyAsync(Change.Update(ScriptedNodes.WithProxy(_host.State.Node(FakeNode.Id)!)));
        _host.Context.Manager = _host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, _, stream) =>
                ScriptedNodes.SendAsync(stream, new AccessLogBatch { Entries = [.. own], IsCaughtUp = true })),
        };
        await _archive.AddAsync(Requests("node1", Request(0)), Requests(FakeNode.Id.Value, own[..2]));
        var lost = $"requests of node  after {ArchiveView.Text(_night)} may be missing: it is no longer in the cluster";
        Assert.That(await PathsAsync($"{Since}&service=shop"), Is.EqualTo([lost, "/0", "/1", "/2", "/3"]));
        Assert.That(await PathsAsync($"{Since}&tail=3"), Is.EqualTo([lost, "/1", "/2", "/3"]));
        Assert.That(await PathsAsync($"since={Unix(_night.AddSeconds(1))}&search=/2+200&tail=1"), Is.EqualTo(["/2"]));
        foreach (var (stack, service) in new[] { ("store", "shop"), ("blog", "other") })
            await _archive.AddAsync(Block(Source(service) with { Group = new() { Name = service, Stack = stack } }, 0, _night, "a"));
        Assert.That(await PathsAsync($"{Since}&stack=store&tail=1"), Is.EqualTo([lost, "/3"]));
        Assert.That(await PathsAsync($"{Since}&stack=blog"), Is.EqualTo([lost]));

        AccessLogEntry Request(int minute) =>
            new() { Time = _night.AddMinutes(minute), Path = $"/{minute}", Service = "shop", ServiceId = "shopid", Status = 200 };

        static ArchiveBlock Requests(string node, params AccessLogEntry[] entries) => EntryBlock(
            new() { Id = node, NodeId = node, ServiceId = "shopid", Group = new() { Kind = ArchiveKind.Requests, Name = "shop" } },
            [.. entries.Select(entry => (entry.Time, entry))]);

        async Task<IEnumerable<string>> PathsAsync(string query) => (await _host.GetAsync($"/swarmnet/v1/access-log?{query}")).Body
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!).Select(line => $"{line["Path"]}{line["Warning"]}");
    }

    [Test]
    public async Task The_only_complete_copy_is_not_demoted_while_it_is_being_copied([Values] bool isSelf, [Values] bool finishes)
    {
        var other = ApiHost.SampleNode("other", "other") with { Spec = new() { Role = NodeRole.Manager } };
        await _host.ApplyAsync(Change.Create(other));
        await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        var (store, clock) = (_archive.Store, new FakeTimeProvider());
        (store.IsOnlyCopy, store.IsCopied, store.IsTransferring) = (isSelf, isSelf, true);

        var demotion = ArchiveHandover.WaitAsync(_host.Context.Manager! with { Time = clock }, other, isSelf, default);
        Assert.That(demotion.IsCompleted, Is.False);
        if (finishes)
            (store.IsOnlyCopy, store.IsCopied) = (false, true);
        clock.Advance(TimeSpan.FromSeconds(8));

        await demotion.WaitAsync(ApiHost.Patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That((demotion.IsCompletedSuccessfully, demotion.IsFaulted), Is.EqualTo((finishes, !finishes)));
    }

    private static string Unix(DateTimeOffset time) => string.Create(
        CultureInfo.InvariantCulture, $"{time.ToUnixTimeSeconds()}.{time.UtcTicks % TimeSpan.TicksPerSecond:D7}");

    private static ArchiveBlock EntryBlock<T>(ArchiveSource source, params (DateTimeOffset Time, T Value)[] entries)
    {
        var builder = new BlockBuilder(0);
        foreach (var (number, (time, value)) in entries.Index())
            builder.Add(new(number, time, RecordKind.Entry, RecordSerializer.Serialize(value)));
        return builder.Build(new() { Source = source, Begin = entries[0].Time });
    }

    /// <summary>Adds a running task, whose first lines are in the archive too.</summary>
    private async Task<ServiceTask> RunAsync(int archived, params string[] lines)
    {
        var task = await _host.AddTaskAsync(_web, 1, TaskState.Running, FakeNode.Id.Value);
        var start = TimeProvider.System.GetUtcNow();
        _nodes.Lines.AddRange(lines.Select((line, at) => new LogLine
        {
            TaskId = task.Id, Stream = LogStream.Stdout, Timestamp = start.AddTicks(at), Text = Encoding.UTF8.GetBytes(line + "\n"),
        }));
        if (archived > 0)
            await _archive.AddAsync(Block(Source("web", task.Key), 0, start, lines[..archived]) with { IsComplete = false });
        return task;
    }

    private Task<List<string>> LogAsync(string query) => FramesAsync($"/services/web/logs?stdout=1&stderr=1&{query}");

    private async Task<List<string>> FramesAsync(string path)
    {
        var (bytes, frames) = (await _host.Client.GetByteArrayAsync(path), new List<string>());
        for (var at = 0; at < bytes.Length;)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at + 4));
            frames.Add($"{bytes[at]}:{Encoding.UTF8.GetString(bytes, at + 8, length).TrimEnd('\n')}");
            at += 8 + length;
        }
        return frames;
    }

    /// <summary>Like an older agent, it ignores the points at which to resume.</summary>
    private sealed class NodeLogs : ITaskLogs
    {
        public List<LogLine> Lines { get; } = [];

        public List<LogOptions> Requests { get; } = [];

        public Action? WhenFollowed { get; set; }

        public IAsyncEnumerable<LogLine> ReadAsync(IReadOnlyList<ServiceTask> tasks, LogOptions options, CancellationToken ct)
        {
            Requests.Add(options);
            if (options.Follow)
                WhenFollowed?.Invoke();
            return Lines.TakeLast(options.Tail < 0 ? int.MaxValue : options.Tail).ToAsyncEnumerable();
        }
    }
}
