using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class DockerRuntimeTests
{
    private const string Ours = """
        {"Id":"c1","State":{"Status":"created"},
         "Config":{"Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1"}}}
        """;

    private const string Foreign = """{"Id":"c9","State":{"Status":"running"},"Config":{"Labels":{}}}""";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Test]
    public async Task Preparing_and_starting_cost_one_call_each()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json("""{"Id":"c1"}""", 201));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.StartAsync(await runtime.PrepareAsync(RuntimeTasks.Task("t1"), default), default);
        Assert.That(engine.Requests, Is.EqualTo(new[]
        {
            "GET /version", "POST /v1.41/containers/create?name=web.1.t1", "POST /v1.41/containers/c1/start",
        }));
    }

    [Test]
    public async Task Engine_labels_and_engine_info_become_constraint_labels()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(IsImageList(context) ? "[]" : """
            {"ServerVersion":"20.10.24","Driver":"overlay2","KernelVersion":"6.1.0","OperatingSystem":"",
             "Labels":["zone=a=b","ssd",null,"kernelversion=9","long=LONG"]}
            """.Replace("LONG", new string('x', 300), StringComparison.Ordinal)));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var labels = (await runtime.DescribeAsync(default)).EngineLabels;
        Assert.That(labels.Select(label => $"{label.Key}:{label.Value}"), Is.EqualTo(new[]
        {
            "kernelversion:6.1.0", "ssd:", "storagedriver:overlay2", "zone:a=b",
        }));
    }

    [Test]
    public async Task Engine_images_are_listed_by_reference_and_id()
    {
        var digest = "sha256:" + new string('f', 64);
        await using var engine = await FakeEngine.StartAsync(context => !IsImageList(context)
            ? context.Json("""{"ServerVersion":"20.10.24"}""")
            : context.Json("""
                [{"Id":"sha256:1","RepoTags":["redis:7","10.0.0.1:5000/app:1","10.0.0.1:5000/bare"]},
                 {"Id":"sha256:2","RepoTags":["<none>:<none>"],"RepoDigests":["<none>@<none>"]},
                 {"Id":"sha256:4","RepoTags":[],"RepoDigests":["10.0.0.1:5000/pinned@DIGEST"]},{"Id":"sha256:3","RepoTags":null},{"Id":"LONG"}]
                """.Replace("LONG", new string('x', 300), StringComparison.Ordinal)
                    .Replace("DIGEST", digest, StringComparison.Ordinal)));
        await using var runtime = RuntimeTasks.Runtime(engine.Client(time: new FakeTimeProvider()));
        string[] expected =
        [
            "10.0.0.1:5000/app", "10.0.0.1:5000/app:1", "10.0.0.1:5000/bare", "10.0.0.1:5000/pinned", "redis", "redis:7",
            $"10.0.0.1:5000/pinned@{digest}", "sha256:1", "sha256:2", "sha256:3", "sha256:4",
        ];
        Assert.That((await runtime.DescribeAsync(default)).Images, Is.EqualTo(expected));
        Assert.That((await runtime.DescribeAsync(default)).Images, Is.EqualTo(expected));
        Assert.That(engine.Requests.Count(request => request.Contains("/images/json")), Is.EqualTo(1), "seldom asked for");
    }

    [TestCase(true, TestName = "An_engine_that_hangs_over_its_images_is_described_without_them")]
    [TestCase(false, TestName = "An_engine_that_cannot_tell_its_images_is_described_without_them")]
    public async Task Images_are_not_needed(bool hangs)
    {
        await using var engine = await FakeEngine.StartAsync(context => !IsImageList(context)
            ? context.Json("""{"ServerVersion":"20.10.24"}""")
            : hangs ? context.Hang() : context.Json("{}"));
        var clock = new FakeTimeProvider();
        await using var runtime = RuntimeTasks.Runtime(engine.Client(time: clock));
        var describing = runtime.DescribeAsync(default);
        if (hangs)
        {
            var imagesTimeout = TimeSpan.FromSeconds(11);
            await clock.UntilTimerAsync(imagesTimeout);
            clock.Advance(imagesTimeout);
        }
        var description = await describing.WaitAsync(Timeout);
        Assert.That(description.EngineVersion, Is.EqualTo("20.10.24"));
        Assert.That(description.Images, Is.Empty);
    }

    private static bool IsImageList(Microsoft.AspNetCore.Http.HttpContext context) =>
        context.Request.Path.Value!.EndsWith("/images/json", StringComparison.Ordinal);

    [Test]
    public async Task A_shared_container_is_found_by_task_id_and_must_be_running()
    {
        var runs = false;
        var bodies = new List<string>();
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Path.Value!.EndsWith("/containers/json", StringComparison.Ordinal))
            {
                var query = Uri.UnescapeDataString(context.Request.QueryString.Value!);
                Assert.That(query, Does.Contain("swarmnet.task.id=t1").And.Contain("swarmnet.cluster.id=cluster1").And.Contain("running"));
                await context.Json(runs ? """
                    [{"Id":"c1","State":"running","Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1"}}]
                    """ : "[]");
                return;
            }
            if (context.Request.Method == "GET")
            {
                await context.Json("{}");
                return;
            }
            using var reader = new StreamReader(context.Request.Body);
            bodies.Add(await reader.ReadToEndAsync());
            await context.Json("""{"Id":"c2"}""", 201);
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var task = RuntimeTasks.Task("t2") with
        {
            Shared = [new SharedSource(new TaskId("t1"), new Dependency("cache") { Network = true, Volumes = true, ReadOnly = true })],
        };
        var e = await Failing.Of(() => runtime.PrepareAsync(task, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Pending));
        Assert.That(e.Message, Does.Contain("waiting for cache to run on this node: this task shares its network and volumes"));
        runs = true;
        Assert.That(await runtime.PrepareAsync(task, default), Is.EqualTo("c2"));
        Assert.That(bodies[^1], Does.Contain("\"NetworkMode\":\"container:c1\"").And.Contain("\"VolumesFrom\":[\"c1:ro\"]"));
    }

    [Test]
    [Category("Slow")]
    public async Task An_engine_that_is_busy_with_a_registry_is_described_as_before()
    {
        var busy = false;
        await using var engine = await FakeEngine.StartAsync(context =>
            context.Request.Path.Value!.EndsWith("/_ping", StringComparison.Ordinal) ? context.Json("{}")
            : busy && context.Request.Path.Value.EndsWith("/info", StringComparison.Ordinal) ? context.Hang()
            : IsImageList(context) ? context.Json("[]")
            : context.Json("""{"ServerVersion":"20.10.24","NCPU":2,"MemTotal":1024}"""));
        await using var runtime = RuntimeTasks.Runtime(engine.Client(time: new FakeTimeProvider()));
        var before = await runtime.DescribeAsync(default);
        busy = true;
        var after = await runtime.DescribeAsync(default).WaitAsync(Timeout);
        Assert.That(after, Is.SameAs(before));
        Assert.That(engine.Requests.Where(request => !request.Contains("/volumes") && !request.Contains("/plugins")), Is.EqualTo(new[]
        {
            "GET /version", "GET /v1.41/info", "GET /v1.41/images/json", "GET /v1.41/info", "GET /v1.41/_ping",
        }));
    }

    [Test]
    public async Task A_missing_image_is_pulled_once_for_many_tasks_and_with_the_credentials()
    {
        var pulled = false;
        string? auth = null;
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal))
            {
                auth = context.Request.Headers["X-Registry-Auth"];
                await context.Packets("{\"status\":\"Pulling\"}\r\n{\"status\":\"Done\"}\r\n"u8.ToArray(), 5);
                pulled = true;
                return;
            }
            await (pulled ? context.Json("""{"Id":"c1"}""", 201) : context.Refuse(404, "No such image: web:1"));
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var task = RuntimeTasks.Task("t1") with { RegistryAuth = "e30=" };
        var ids = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => runtime.PrepareAsync(task, default)));
        Assert.That(ids, Is.All.EqualTo("c1"));
        Assert.That(auth, Is.EqualTo("e30="));
        Assert.That(engine.Requests.Where(request => request.Contains("/images/create", StringComparison.Ordinal)),
            Is.EqualTo(new[] { "POST /v1.41/images/create?fromImage=busybox&tag=local" }));
    }

    [TestCase("""{"status":"x"}{"errorDetail":{"message":"manifest unknown"}}""", 200, "manifest unknown")]
    [TestCase("""{"message":"pull access denied"}""", 404, "pull access denied")]
    [TestCase("""{"message":"dial tcp: lookup registry: i/o timeout"}""", 500, "i/o timeout")]
    public async Task A_failed_pull_rejects_the_task(string answer, int status, string reason)
    {
        await using var engine = await FakeEngine.StartAsync(context =>
            context.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal)
                ? context.Json(answer.Replace("}{", "}\n{", StringComparison.Ordinal), status)
                : context.Refuse(404, "No such image: busybox:local"));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var e = await Failing.Of(() => runtime.PrepareAsync(RuntimeTasks.Task("t1"), default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Does.StartWith("No such image: busybox:local").And.Contain(reason));
    }

    [Test]
    public async Task On_a_name_conflict_our_container_is_adopted_and_a_foreign_one_is_not()
    {
        var inspect = Ours;
        await using var engine = await FakeEngine.StartAsync(context => HttpMethods.IsPost(context.Request.Method)
            ? context.Refuse(409, "Conflict. The container name is already in use")
            : context.Json(inspect));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.PrepareAsync(RuntimeTasks.Task("t1"), default), Is.EqualTo("c1"));
        inspect = Foreign;
        var e = await Failing.Of(() => runtime.PrepareAsync(RuntimeTasks.Task("t1"), default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Does.Contain("web.1.t1").And.Contain("c9"));
    }

    [TestCase("local", RuntimeFailure.Rejected, "volume data already exists on this node with driver local, not nfs")]
    [TestCase("nfs", RuntimeFailure.Unavailable, "is being removed")]
    [TestCase("nfs:latest", RuntimeFailure.Unavailable, "is being removed")]
    public async Task A_volume_of_another_driver_is_named_and_not_waited_for(string driver, RuntimeFailure failure, string reason)
    {
        await using var engine = await FakeEngine.StartAsync(context =>
            HttpMethods.IsPost(context.Request.Method) ? context.Refuse(409, "create data: conflict: volume name must be unique")
            : context.Request.Path.Value!.EndsWith("/volumes", StringComparison.Ordinal)
                ? context.Json($$"""{"Volumes":[{"Name":"data","Driver":"{{driver}}"},{"Name":"other","Driver":"x"}]}""")
            : context.Refuse(404, "No such container"));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var mount = new Mount
        {
            Type = MountType.Volume, Source = "data", Target = "/d", Volume = new VolumeOptions { Driver = new DriverConfig { Name = "nfs" } },
        };
        var spec = new ContainerSpec { Image = "busybox:local", Mounts = [mount, mount with { Target = "/e" }] };
        var e = await Failing.Of(() => runtime.PrepareAsync(RuntimeTasks.Task("t1", spec), default));
        Assert.That(e.Failure, Is.EqualTo(failure));
        Assert.That(e.Message, Does.Contain(reason).And.Contain("volume name must be unique"));
    }

    [Test]
    public async Task A_foreign_container_is_never_modified()
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(Foreign));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.InspectAsync("c9", default), Is.Null);
        await runtime.StopAsync("c9", TimeSpan.Zero, default);
        await runtime.RemoveAsync("c9", default);
        var e = await Failing.Of(() => runtime.StartAsync("c9", default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.NotFound));
        Assert.That(engine.Requests, Is.All.StartsWith("GET "));
    }

    [Test]
    public async Task A_failed_stop_is_retryable_and_stopping_a_missing_container_succeeds()
    {
        var status = 500;
        await using var engine = await FakeEngine.StartAsync(context => HttpMethods.IsPost(context.Request.Method)
            ? context.Refuse(status, "tried to kill container, but did not receive an exit event")
            : context.Json(Ours));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var e = await Failing.Of(() => runtime.StopAsync("c1", TimeSpan.FromSeconds(1.5), default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable));
        status = 404;
        await runtime.StopAsync("c1", TimeSpan.FromSeconds(1.5), default);
        Assert.That(engine.Requests.Last(), Is.EqualTo("POST /v1.41/containers/c1/stop?t=2"));
        await runtime.StopAsync("c1", TimeSpan.FromHours(1440), default);
        Assert.That(engine.Requests.Last(), Does.EndWith("/stop?t=5184000"), "more than a timer holds");
    }

    [Test]
    public async Task A_stop_without_grace_is_a_kill_and_done_when_nothing_runs()
    {
        await using var engine = await FakeEngine.StartAsync(context => HttpMethods.IsPost(context.Request.Method)
            ? context.Refuse(409, "Container c1 is not running")
            : context.Json(Ours));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        await runtime.StopAsync("c1", TimeSpan.Zero, default);
        Assert.That(engine.Requests.Last(), Is.EqualTo("POST /v1.41/containers/c1/kill"));
    }

    [Test]
    public async Task Events_resume_at_the_last_one_seen_and_each_connection_triggers_a_resync()
    {
        var connections = 0;
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            var change = Event($"c{++connections}", 4_000_000_000_000_000_000 + connections);
            await context.Packets(Encoding.UTF8.GetBytes(change), 10);
            if (connections == 3)
                await context.Hang();
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        using var limit = new CancellationTokenSource(Timeout);
        var all = 0;
        await foreach (var change in runtime.WatchAsync(limit.Token))
        {
            // Unread events are coalesced, so c3 may be merged into an event for all containers.
            all += change.ContainerId is null ? 1 : 0;
            if (connections == 3)
                break;
        }
        Assert.That(all, Is.InRange(1, 5), "one for each of three connections and two disconnections, unless coalesced");
        var sinces = engine.Requests.Where(request => request.Contains("/events", StringComparison.Ordinal))
            .Select(request => request.Split('&')[0].Split("since=")[1]).ToArray();
        Assert.That(sinces, Has.Length.EqualTo(3));
        Assert.That(sinces[0], Does.Match("^[0-9]{10}\\.[0-9]{9}$"));
        Assert.That(sinces[1..], Is.EqualTo(new[] { "4000000000.000000001", "4000000000.000000002" }));
    }

    [Test]
    public async Task A_line_that_is_no_event_breaks_the_stream_and_the_next_one_is_read()
    {
        var connections = 0;
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            await context.Packets(Encoding.UTF8.GetBytes(++connections == 1 ? "<html>\n" : "\n" + Event("c7", 1)), 10);
            if (connections == 2)
                await context.Hang();
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        using var limit = new CancellationTokenSource(Timeout);
        await foreach (var change in runtime.WatchAsync(limit.Token))
        {
            if (connections == 2)
                break;
        }
        Assert.That(connections, Is.EqualTo(2));
    }

    [Test]
    public async Task The_watch_ends_on_cancellation_but_not_when_the_engine_is_unreachable()
    {
        var engine = await FakeEngine.StartAsync(context => context.Json("{}"));
        var runtime = RuntimeTasks.Runtime(engine.Client());
        await engine.DisposeAsync();
        using var cancel = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await Assert.CatchAsync<OperationCanceledException>(async () =>
        {
            await foreach (var change in runtime.WatchAsync(cancel.Token))
                Assert.Fail($"there is nothing to see, but it saw {change}");
        });
        await runtime.DisposeAsync();
    }

    [TestCase("/events")]
    [TestCase("/images/create")]
    public async Task A_stream_that_is_left_early_closes_its_connection(string path)
    {
        var (open, gone) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (!context.Request.Path.Value!.EndsWith(path, StringComparison.Ordinal))
            {
                await context.Refuse(404, "No such image: busybox:local");
                return;
            }
            context.RequestAborted.Register(gone.SetResult);
            await context.Packets("{}\n"u8.ToArray(), 100);
            open.SetResult();
            await gone.Task;
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        using var leave = new CancellationTokenSource();
        var reading = path == "/events"
            ? runtime.WatchAsync(leave.Token).LastAsync(leave.Token).AsTask()
            : (Task)runtime.PrepareAsync(RuntimeTasks.Task("t1"), leave.Token);
        await open.Task.WaitAsync(Timeout);
        await leave.CancelAsync();
        await Assert.CatchAsync<OperationCanceledException>(() => reading);
        await gone.Task.WaitAsync(Timeout);
    }

    private static string Event(string id, long nanoseconds) =>
        $$$"""{"Type":"container","Actor":{"ID":"{{{id}}}","Attributes":null},"timeNano":{{{nanoseconds}}}}""" + "\n";
}
