using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Retries, timeouts, the circuit breaker, limits and canary weights, with real connections.</summary>
internal sealed class TrafficPolicyTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    [TestCase("500")]
    [TestCase("hang")]
    [TestCase("close")]
    public async Task With_one_of_three_tasks_broken_every_GET_succeeds_and_no_POST_is_delivered_twice(string fault)
    {
        await using var rig = await StartAsync();
        TestTask[] tasks = [await rig.TaskAsync("a"), await rig.TaskAsync("b"), await rig.TaskAsync("broken")];
        tasks[2].Respond = async http =>
        {
            await http.Request.Body.CopyToAsync(Stream.Null);
            if (fault == "hang")
            {
                await rig.Time.UntilTimerAsync(Timeout);
                rig.Time.Advance(Timeout);
            }
            if (fault == "close")
                http.Abort();
            await (fault == "500" ? TestTask.Fail(http) : TestTask.HangAsync(http));
        };
        rig.Apply(Service("shop", tasks.Select(task => task.Spec)).With(Policy with { Timeout = Timeout }));
        for (var request = 0; request < 200; request++)
            Assert.That(await rig.SendAsync(), Does.StartWith("200"));
        Assert.That(rig.Report.Ejected, Is.EqualTo(new[] { tasks[2].Spec.Id }));
        Assert.That(rig.Report.Requests.Single().Retries, Is.EqualTo(Policy.EjectAfter));

        rig.Apply(Service("other", tasks.Select(task => task.Spec)).At(Host).With(Policy with { Timeout = Timeout, EjectAfter = 0 }));
        var failed = 0;
        for (var request = 0; request < 60; request++)
        {
            var rest = (request % 3) switch
            {
                0 => "\r\n",
                1 => "Content-Length: 1\r\n\r\nx",
                _ => "Expect: 100-continue\r\nContent-Length: 1\r\n\r\nx",
            };
            var response = await rig.RawAsync($"POST /{request} HTTP/1.1\r\nHost: {Host}\r\nConnection: close\r\n{rest}");
            failed += response.Contains("HTTP/1.1 200") ? 0 : 1;
        }
        Assert.That(tasks.SelectMany(Posts).ToArray(), Is.Unique.And.Length.EqualTo(60));
        Assert.That(failed, Is.Positive.And.EqualTo(Posts(tasks[2]).Count()));

        static IEnumerable<string> Posts(TestTask task) =>
            task.Requests.Where(request => request.Method == "POST").Select(request => request.Target);
    }

    [Test]
    public async Task A_POST_without_a_body_is_sent_once_when_a_reused_connection_closes()
    {
        await using var rig = await StartAsync();
        using var listener = rig.ServeRaw();
        var post = rig.RawAsync($"POST / HTTP/1.1\r\nHost: {Host}\r\nConnection: close\r\n\r\n");
        using (var connection = await listener.AcceptSocketAsync())
            Assert.That(await connection.ReceiveAsync(new byte[4096]), Is.Positive);
        Assert.That(await post, Does.StartWith("HTTP/1.1 502"));
        Assert.That(listener.Pending(), Is.False);
    }

    [Test]
    public async Task A_POST_moves_to_another_task_if_the_connection_fails()
    {
        await using var rig = await StartAsync();
        using var closed = new ClosedPort();
        var task = await rig.TaskAsync("a", http => http.Request.Body.CopyToAsync(http.Response.Body));
        rig.Apply(Service("shop", TaskAt("starting", closed.Port), task.Spec));
        for (var request = 0; request < 50; request++)
            Assert.That(await rig.SendAsync("/", "POST", $"order {request}"), Is.EqualTo($"200 order {request}"));
        Assert.That(rig.Report.Ejected, Has.Length.EqualTo(1));
        rig.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.That(rig.Report.Ejected, Is.Empty, "a task that does not listen yet is tried again soon");

        rig.Apply(Service("shop", TaskAt("starting", closed.Port), task.Spec with { HttpPort = 0 }));
        Assert.That(await rig.SendAsync(), Is.EqualTo("502 cannot connect to a task"));
    }

    [Test]
    public async Task An_ejected_task_receives_one_trial_request_and_returns_when_it_succeeds()
    {
        await using var rig = await StartAsync();
        var (good, bad) = (await rig.TaskAsync("good"), await rig.TaskAsync("bad", TestTask.Fail));
        rig.Apply(Service("shop", good.Spec, bad.Spec));
        await SendManyAsync(rig, 50);
        rig.Time.Advance(Policy.EjectFor);
        await SendManyAsync(rig, 50);
        Assert.That(bad.Requests, Has.Count.EqualTo(Policy.EjectAfter + 1));
        bad.Respond = null;
        rig.Time.Advance(Policy.EjectFor);
        Assert.That((await SendManyAsync(rig, 50)).Count(response => response == "200 bad"), Is.GreaterThan(10));
    }

    [Test]
    public async Task When_all_tasks_fail_retries_stay_within_the_budget_and_half_of_the_tasks_remain()
    {
        await using var rig = await StartAsync();
        var tasks = await Task.WhenAll(Enumerable.Range(0, 4).Select(number => rig.TaskAsync($"{number}", TestTask.Fail)));
        rig.Apply(Service("shop", tasks.Select(task => task.Spec)));
        Assert.That(await SendManyAsync(rig, 500), Is.All.EqualTo("500 broken"));
        Assert.That(tasks.Sum(task => task.Requests.Count) - 500, Is.InRange(190, RetryBudget.Burst + (500 / RetryBudget.RequestsPerRetry)));
        Assert.That(rig.Report.Ejected, Has.Length.EqualTo(2));
    }

    [Test]
    public async Task Cancelled_requests_do_not_eject_a_task()
    {
        await using var rig = await StartAsync();
        var (good, hanging) = (await rig.TaskAsync("good"), await rig.TaskAsync("hanging", TestTask.HangAsync));
        rig.Apply(Service("shop", hanging.Spec));
        var clients = await Task.WhenAll(Enumerable.Range(0, Policy.EjectAfter).Select(_ => rig.ConnectAsync()));
        foreach (var client in clients)
            await client.WriteAsync("GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n"u8.ToArray());
        await hanging.ReceivedAsync(clients.Length);
        rig.Apply(Service("shop", hanging.Spec, good.Spec));
        Assert.That(await SendManyAsync(rig, 20), Is.All.EqualTo("200 good"), "the less busy task is chosen");
        rig.Time.Advance(TimeSpan.FromSeconds(2));
        foreach (var client in clients)
            await client.DisposeAsync();
        await Eventually.True("their end", () => rig.Report.Requests.Single().Statuses[3] == clients.Length);
        Assert.That(rig.Report.Ejected, Is.Empty);
    }

    [Test]
    public async Task The_rate_limit_counts_each_client_and_outlives_a_new_configuration()
    {
        await using var rig = await StartAsync();
        var service = Service("shop", (await rig.TaskAsync("a")).Spec).With(Policy with { RateLimit = 3, RatePeriod = TimeSpan.FromMinutes(1) });
        rig.Apply(service);
        Assert.That(await SendManyAsync(rig, 3), Is.All.EqualTo("200 a"));
        rig.Apply(service with { });
        Assert.That(await rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 429").And.Contain("Retry-After: 20\r\n"));
        Assert.That(await rig.RawGetAsync("/", from: "127.0.0.2"), Does.StartWith("HTTP/1.1 200"));
        rig.Time.Advance(TimeSpan.FromSeconds(20));
        Assert.That(await SendManyAsync(rig, 2), Is.EqualTo(new[] { "200 a", "429 rate limit exceeded" }));
        await Eventually.True("two limited requests", () => rig.Report.Requests is [{ Limited: 2, Statuses: [0, 5, 0, 2, 0] }]);
    }

    [Test]
    public void The_rate_table_is_bounded_and_recovers()
    {
        var time = new FakeTimeProvider();
        var rates = new ClientRateLimiter(1, TimeSpan.FromMinutes(1), time);
        var allowed = Enumerable.Range(0, ClientRateLimiter.MaxClients + 10).Count(client => rates.Take($"{client}", time.GetTimestamp()) is null);
        Assert.That(allowed, Is.EqualTo(ClientRateLimiter.MaxClients + 1));
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.That((rates.Take("a", time.GetTimestamp()), rates.Take("b", time.GetTimestamp())), Is.EqualTo(((TimeSpan?)null, (TimeSpan?)null)));
    }

    [Test]
    public async Task The_concurrency_limit_refuses_at_once_and_a_timeout_frees_its_place()
    {
        await using var rig = await StartAsync();
        var task = await rig.ServeAsync(TestTask.HangAsync, http => http with { Policy = Policy with { MaxRequests = 2, Timeout = Timeout } });
        var waiting = Task.WhenAll(rig.SendAsync(), rig.SendAsync());
        await task.ReceivedAsync(2);
        Assert.That(await rig.SendAsync(), Is.EqualTo("503 too many concurrent requests"));
        rig.Time.Advance(Timeout);
        Assert.That(await waiting, Is.All.EqualTo("504 the task did not respond within --http-timeout"));
        task.Respond = null;
        Assert.That(await rig.SendAsync(), Is.EqualTo("200 shop.1"));
    }

    [Test]
    public async Task Without_a_stated_timeout_a_slow_response_is_awaited_and_computed_once()
    {
        await using var rig = await StartAsync();
        var report = new TaskCompletionSource();
        var task = await rig.TaskAsync("a", async http =>
        {
            await report.Task;
            await http.Response.WriteAsync("done");
        });
        rig.Apply(new LabelledSites().Add("shop", Host, [task.Spec, task.Spec with { Id = new("b") }]).Config);
        var waiting = rig.SendAsync();
        await task.ReceivedAsync(1);

        rig.Time.Advance(TimeSpan.FromDays(2));
        report.SetResult();

        Assert.That((await waiting, task.Requests.Count), Is.EqualTo(("200 done", 1)));
    }

    [TestCase(0, 0, 0)]
    [TestCase(10, 30, 70)]
    [TestCase(100, 500, 500)]
    public async Task A_canary_receives_its_percentage_whatever_the_number_of_tasks(int percent, int least, int most)
    {
        await using var rig = await StartAsync();
        var (old, canary) = (await rig.TaskAsync("old"), await rig.TaskAsync("canary"));
        rig.Apply(Service("shop", old.Spec, canary.Spec with { Revision = 2 })
            .With(http => http with { Split = new TrafficSplit { Revision = 2, Percent = percent } }));
        await SendManyAsync(rig, 500);
        Assert.That(canary.Requests, Has.Count.InRange(least, most));
    }

    [Test]
    public async Task A_fallback_receives_only_the_requests_that_no_other_task_serves()
    {
        await using var rig = await StartAsync();
        var (old, next) = (await rig.TaskAsync("old"), await rig.TaskAsync("new"));
        rig.Apply(Service("shop", old.Spec with { IsFallback = true }, next.Spec with { Revision = 2 }));
        Assert.That(await SendManyAsync(rig, 50), Is.All.EqualTo("200 new"));
        next.Respond = TestTask.Fail;
        Assert.That(await SendManyAsync(rig, 50), Is.All.EqualTo("200 old"));
    }

    [Test]
    public async Task Retries_hide_a_bad_canary_from_clients_but_not_from_the_counters()
    {
        await using var rig = await StartAsync();
        var (old, canary) = (await rig.TaskAsync("old"), await rig.TaskAsync("canary", TestTask.Fail));
        rig.Apply(Service("shop", old.Spec, canary.Spec with { Revision = 2 })
            .With(http => http with { Split = new TrafficSplit { Revision = 2, Percent = 50 } }));
        Assert.That(await SendManyAsync(rig, 50), Is.All.EqualTo("200 old"));
        rig.Time.Advance(TimeSpan.FromSeconds(2));
        await SendManyAsync(rig, 50);
        Assert.That(
            rig.Report.Attempts.Select(counters => $"revision {counters.Revision}: {counters.Failures} of {counters.Attempts}"),
            Is.EquivalentTo(new[] { "revision 1: 0 of 94", "revision 2: 6 of 6" }), "first attempts, with a trial after 2 s");
    }

    [Test]
    public async Task Balancing_by_source_keeps_each_client_on_one_task()
    {
        await using var rig = await StartAsync();
        rig.Apply(Service("shop", (await rig.TaskAsync("task-a")).Spec, (await rig.TaskAsync("task-b")).Spec) with { BySource = true });
        var chosen = new HashSet<(int Client, bool IsA)>();
        for (var request = 0; request < 60; request++)
            chosen.Add((request % 12, (await rig.RawGetAsync("/", from: $"127.0.1.{1 + (request % 12)}")).Contains("task-a")));
        Assert.That((chosen.Count, chosen.DistinctBy(pair => pair.IsA).Count()), Is.EqualTo((12, 2)));
    }

    [Test]
    public async Task The_access_log_omits_queries_escapes_text_and_rotates()
    {
        using var directory = new TemporaryDirectory();
        var log = new AccessLogWriter(directory.Path, TimeProvider.System, maxBytes: 1);
        var writing = log.RunAsync();
        await using var rig = await StartAsync(log: log);
        await rig.ServeAsync(
            http =>
            {
                rig.Time.Advance(TimeSpan.FromMilliseconds(30));
                return http.Response.WriteAsync("ok");
            },
            http => http with { LogsRequests = true });
        for (var request = 0; request < 3; request++)
        {
            await rig.RawGetAsync($"/\"{request}?token=secret");
            await Eventually.True("the line", () => Text(AccessLogFiles.Names[1]).Contains($"{request}\",\"Protocol"));
        }
        log.Complete();
        await writing;
        Assert.That(Text(AccessLogFiles.Names[2]), Does.Contain("1\",\"Protocol"));
        var line = JsonElement.Parse(Text(AccessLogFiles.Names[1])).EnumerateObject().Skip(1).Select(field => $"{field.Name}={field.Value}");
        Assert.That(string.Join(' ', line), Is.EqualTo("ServiceId=shop-id Service=shop Namespace= Caller=gateway Client=127.0.0.1 Method=GET "
            + "Scheme=http Host=shop.test Path=/\"2 Protocol=HTTP/1.1 Status=200 DurationMs=30 Task=shop.1 Attempts=1"));
        Assert.That(rig.Report.Requests.Single().Buckets[RequestCounters.Bounds.IndexOf(0.05)], Is.EqualTo(3));

        string Text(string name)
        {
            try
            {
                return File.ReadAllText(directory.Child(name));
            }
            catch (FileNotFoundException)
            {
                return "";
            }
        }
    }

    [Test]
    public async Task A_failed_rotation_repeats_no_line_of_the_access_log()
    {
        using var directory = new TemporaryDirectory();
        Directory.CreateDirectory(directory.Child(AccessLogFiles.Names[1]));
        var log = new AccessLogWriter(directory.Path, TimeProvider.System, maxBytes: 1);
        var writing = log.RunAsync();
        await using var rig = await StartAsync(log: log);
        await rig.ServeAsync(http => http.Response.WriteAsync("ok"), http => http with { LogsRequests = true });
        var path = directory.Child(AccessLogFiles.Names[0]);

        await rig.RawGetAsync("/");
        await Eventually.True("the log", () => File.Exists(path));
        log.Complete();
        await writing;

        Assert.That(await File.ReadAllLinesAsync(path), Has.Length.EqualTo(1));
    }

    private static async Task<List<string>> SendManyAsync(ProxyRig rig, int count)
    {
        var responses = new List<string>();
        while (responses.Count < count)
            responses.Add(await rig.SendAsync());
        return responses;
    }
}
