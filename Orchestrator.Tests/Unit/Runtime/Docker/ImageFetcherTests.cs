using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Pull policies, tested against a fake engine with a scripted registry.</summary>
public sealed class ImageFetcherTests
{
    private const string Pinned = "app:1@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    private const string Pulled = "{\"status\":\"Pulling from app\"}\n{\"status\":\"Done\"}\n";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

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
    public async Task The_pull_policy_decides_whether_an_image_is_pulled(PullPolicy policy, string image, bool isPresent, int asked)
    {
        hasImage = isPresent;
        registry = http =>
        {
            hasImage = true;
            return http.Response.WriteAsync(Pulled);
        };
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.PrepareAsync(TaskWith(policy, image), default), Is.EqualTo("c1"));
        Assert.That(Pulls, Is.EqualTo(asked));
        Assert.That(notices, Is.Empty);
    }

    [TestCase(PullPolicy.Never, "app:1", "the service's pull policy forbids pulling it (swarmnet.pull)")]
    [TestCase(PullPolicy.Always, "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "an image cannot be pulled by its ID")]
    public async Task An_image_that_is_not_pulled_must_exist_locally(PullPolicy policy, string image, string reason)
    {
        hasImage = false;
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var e = await Failing.Of(() => runtime.PrepareAsync(TaskWith(policy, image), default));
        Assert.That((e.Failure, e.Message),
            Is.EqualTo((RuntimeFailure.Rejected, $"No such image: {image}: it is not on this node, and {reason}")));
        Assert.That(Pulls, Is.Zero);
    }

    [TestCase(500, "{\"message\":\"dial tcp: i/o timeout\"}", "dial tcp: i/o timeout")]
    [TestCase(404, "{\"message\":\"pull access denied\"}", "pull access denied")]
    [TestCase(503, "{\"message\":\"registry is down\"}", "registry is down")]
    [TestCase(200, "{\"status\":\"Pulling\"}\n{\"errorDetail\":{\"message\":\"broken\"},\"error\":\"broken\"}\n", "broken")]
    public async Task A_failed_pull_falls_back_to_the_local_image_with_a_notice(int status, string answer, string reason)
    {
        registry = http => http.Json(answer, status);
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That(await runtime.PrepareAsync(TaskWith(PullPolicy.Always, "app:1"), default), Is.EqualTo("c1"));
        Assert.That(notices, Is.EqualTo(new[] { $"using the image already on this node because the pull failed: {reason}" }));
    }

    [Test]
    public async Task An_unresponsive_registry_is_skipped_when_the_node_has_the_image()
    {
        var time = new FakeTimeProvider();
        var asked = Signal();
        registry = http =>
        {
            asked.SetResult();
            return http.Hang();
        };
        using var client = engine.Client();
        var supply = new ImageFetcher(client, time);
        var refreshing = supply.RefreshAsync(TaskWith(PullPolicy.Always, "app:1"), default);
        await asked.Task.WaitAsync(Timeout);
        time.Advance(TimeSpan.FromSeconds(15));
        await refreshing.WaitAsync(Timeout);
        await supply.RefreshAsync(TaskWith(PullPolicy.Always, "other:1"), default).WaitAsync(Timeout);
        Assert.That(Pulls, Is.EqualTo(1), "the next start does not wait for it");
        var silent = "using the image already on this node because the pull failed: the registry did not respond within 15 s";
        Assert.That(notices, Is.EqualTo(new[] { silent, silent }));

        time.Advance(TimeSpan.FromMinutes(1));
        registry = http => http.Response.WriteAsync(Pulled);
        await supply.RefreshAsync(TaskWith(PullPolicy.Always, "app:1"), default).WaitAsync(Timeout);
        Assert.That((Pulls, notices.Count), Is.EqualTo((2, 2)), "after a minute it is asked again");
    }

    [Test]
    public async Task A_pull_that_has_reported_progress_is_awaited()
    {
        var time = new FakeTimeProvider();
        var (asked, begin, resume) = (Signal(), Signal(), Signal());
        registry = async http =>
        {
            asked.SetResult();
            await begin.Task;
            await http.Packets("{\"status\":\"Pulling from app\"}\n"u8.ToArray(), 1000);
            await resume.Task;
            await http.Response.WriteAsync("{\"errorDetail\":{\"message\":\"late\"},\"error\":\"late\"}\n");
        };
        using var client = engine.Client();
        var refreshing = new ImageFetcher(client, time).RefreshAsync(TaskWith(PullPolicy.Always, "app:1"), default);
        await asked.Task.WaitAsync(Timeout);
        time.Advance(TimeSpan.FromSeconds(10));
        begin.SetResult();
        await time.UntilTimerAsync(TimeSpan.FromMinutes(2)); // The timeout between progress messages.
        time.Advance(TimeSpan.FromMinutes(1));
        resume.SetResult();
        await refreshing.WaitAsync(Timeout);
        Assert.That(notices.Single(), Does.EndWith(": late"));
    }

    [Test]
    public async Task Concurrent_tasks_share_one_pull_that_starts_after_they_arrived()
    {
        var (first, resume) = (Signal(), Signal());
        registry = async http =>
        {
            first.TrySetResult();
            await resume.Task;
            await http.Response.WriteAsync(Pulled);
        };
        using var client = engine.Client();
        var supply = new ImageFetcher(client, TimeProvider.System);
        var early = supply.RefreshAsync(TaskWith(PullPolicy.Always, "app:1"), default);
        await first.Task.WaitAsync(Timeout);
        var late = Enumerable.Range(0, 10).Select(_ => supply.RefreshAsync(TaskWith(PullPolicy.Always, "app:1"), default)).ToArray();
        resume.SetResult();
        await Task.WhenAll([early, .. late]).WaitAsync(Timeout);
        Assert.That(Pulls, Is.EqualTo(2), "one that began before the others came may have read an older tag");
    }

    private static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int Pulls => engine.Requests.Count(request => request.Contains("/images/create", StringComparison.Ordinal));

    private RuntimeTask TaskWith(PullPolicy policy, string image) =>
        RuntimeTasks.Task("t1", new ContainerSpec { Image = image }) with { Pull = policy, Notify = notices.Enqueue };
}
