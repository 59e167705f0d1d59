using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Which image a task gets, of an engine whose registry does as a test says.</summary>
public sealed class ImageSupplyTests
{
    private const string Pinned = "app:1@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    private const string Pulled = "{\"status\":\"Pulling from app\"}\n{\"status\":\"Done\"}\n";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<string> notices = new();
    private FakeEngine engine = null!;
    private bool hasImage;
    private Func<HttpContext, Task> registry = null!;

    [SetUp]
    public async Task StartAsync()
    {
        notices.Clear();
        hasImage = true;
        registry = http => http.Response.WriteAsync(Pulled);
        engine = await FakeEngine.StartAsync(async http =>
        {
            var isPull = http.Request.Path.Value!.EndsWith("/images/create", StringComparison.Ordinal);
            if (isPull)
                await registry(http);
            else if (!hasImage)
                await http.Refuse(404, "No such image: app:1");
            else
                await http.Json("""{"Id":"c1"}""", 201);
        });
    }

    [TearDown]
    public async Task StopAsync() => await engine.DisposeAsync();

    [TestCase(PullPolicy.Always, "app:1", true, 1)]
    [TestCase(PullPolicy.Always, "app:1", false, 1)]
    [TestCase(PullPolicy.Always, Pinned, true, 0)]
    [TestCase(PullPolicy.Always, Pinned, false, 1)]
    [TestCase(PullPolicy.Missing, "app:1", true, 0)]
    [TestCase(PullPolicy.Missing, "app:1", false, 1)]
    [TestCase(PullPolicy.Never, "app:1", true, 0)]
    public async Task The_registry_is_asked_as_the_service_says(PullPolicy policy, string image, bool isThere, int asked)
    {
        hasImage = isThere;
        registry = http =>
        {
            hasImage = true;
            return http.Response.WriteAsync(Pulled);
        };
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.PrepareAsync(Wanted(policy, image), default), Is.EqualTo("c1"));
        Assert.That(Pulls, Is.EqualTo(asked));
        Assert.That(notices, Is.Empty);
    }

    [TestCase(PullPolicy.Never, "app:1", "the service's pull policy forbids pulling it (swarmnet.pull)")]
    [TestCase(PullPolicy.Always, "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "an image cannot be pulled by its ID")]
    public async Task What_is_not_to_be_pulled_has_to_be_there(PullPolicy policy, string image, string reason)
    {
        hasImage = false;
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var e = await Failing.Of(() => runtime.PrepareAsync(Wanted(policy, image), default));
        Assert.That((e.Failure, e.Message),
            Is.EqualTo((RuntimeFailure.Rejected, $"No such image: {image}: it is not on this node, and {reason}")));
        Assert.That(Pulls, Is.Zero);
    }

    [TestCase(500, "{\"message\":\"dial tcp: i/o timeout\"}", "dial tcp: i/o timeout")]
    [TestCase(404, "{\"message\":\"pull access denied\"}", "pull access denied")]
    [TestCase(503, "{\"message\":\"registry is down\"}", "registry is down")]
    [TestCase(200, "{\"status\":\"Pulling\"}\n{\"errorDetail\":{\"message\":\"broken\"},\"error\":\"broken\"}\n", "broken")]
    public async Task When_the_registry_gives_none_the_nodes_own_is_taken_and_the_task_says_so(int status, string answer, string reason)
    {
        registry = http => http.Json(answer, status);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.PrepareAsync(Wanted(PullPolicy.Always, "app:1"), default), Is.EqualTo("c1"));
        Assert.That(notices, Is.EqualTo(new[] { $"using the image already on this node because the pull failed: {reason}" }));
    }

    [Test]
    public async Task A_registry_that_says_nothing_is_not_waited_for_when_the_node_has_an_image()
    {
        var time = new FakeTimeProvider();
        var asked = Signal();
        registry = http =>
        {
            asked.SetResult();
            return http.Hang();
        };
        using var client = engine.Client();
        var supply = new ImageSupply(client, time);
        var refreshing = supply.RefreshAsync(Wanted(PullPolicy.Always, "app:1"), default);
        await asked.Task.WaitAsync(Patience);
        time.Advance(TimeSpan.FromSeconds(15));
        await refreshing.WaitAsync(Patience);
        await supply.RefreshAsync(Wanted(PullPolicy.Always, "other:1"), default).WaitAsync(Patience);
        Assert.That(Pulls, Is.EqualTo(1), "the next start does not wait for it");
        var silent = "using the image already on this node because the pull failed: the registry did not respond within 15 s";
        Assert.That(notices, Is.EqualTo(new[] { silent, silent }));

        time.Advance(TimeSpan.FromMinutes(1));
        registry = http => http.Response.WriteAsync(Pulled);
        await supply.RefreshAsync(Wanted(PullPolicy.Always, "app:1"), default).WaitAsync(Patience);
        Assert.That((Pulls, notices.Count), Is.EqualTo((2, 2)), "after a minute it is asked again");
    }

    [Test]
    public async Task A_registry_that_has_begun_is_waited_for()
    {
        var time = new FakeTimeProvider();
        var (asked, begin, goOn) = (Signal(), Signal(), Signal());
        registry = async http =>
        {
            asked.SetResult();
            await begin.Task;
            await http.Packets("{\"status\":\"Pulling from app\"}\n"u8.ToArray(), 1000);
            await goOn.Task;
            await http.Response.WriteAsync("{\"errorDetail\":{\"message\":\"late\"},\"error\":\"late\"}\n");
        };
        using var client = engine.Client();
        var refreshing = new ImageSupply(client, time).RefreshAsync(Wanted(PullPolicy.Always, "app:1"), default);
        await asked.Task.WaitAsync(Patience);
        time.Advance(TimeSpan.FromSeconds(10));
        begin.SetResult();
        await time.UntilTimerAsync(TimeSpan.FromMinutes(2)); // from the first word to the next
        time.Advance(TimeSpan.FromMinutes(1));
        goOn.SetResult();
        await refreshing.WaitAsync(Patience);
        Assert.That(notices.Single(), Does.EndWith(": late"));
    }

    [Test]
    public async Task Tasks_that_start_together_share_what_the_registry_says_after_they_came()
    {
        var (first, goOn) = (Signal(), Signal());
        registry = async http =>
        {
            first.TrySetResult();
            await goOn.Task;
            await http.Response.WriteAsync(Pulled);
        };
        using var client = engine.Client();
        var supply = new ImageSupply(client, TimeProvider.System);
        var early = supply.RefreshAsync(Wanted(PullPolicy.Always, "app:1"), default);
        await first.Task.WaitAsync(Patience);
        var late = Enumerable.Range(0, 10).Select(_ => supply.RefreshAsync(Wanted(PullPolicy.Always, "app:1"), default)).ToArray();
        goOn.SetResult();
        await Task.WhenAll([early, .. late]).WaitAsync(Patience);
        Assert.That(Pulls, Is.EqualTo(2), "one that began before the others came may have read an older tag");
    }

    private static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int Pulls => engine.Requests.Count(request => request.Contains("/images/create", StringComparison.Ordinal));

    private RuntimeTask Wanted(PullPolicy policy, string image) =>
        RuntimeTasks.Task("t1", new ContainerSpec { Image = image }) with { Pull = policy, Notify = notices.Enqueue };
}
