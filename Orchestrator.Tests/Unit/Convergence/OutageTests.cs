using Microsoft.AspNetCore.Http;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>Commands that wait, against a daemon that restarts or loses its leader.</summary>
public sealed class OutageTests
{
    private const string Web = """
        {"ID":"web","Spec":{"Name":"shop_web","Mode":{"Replicated":{"Replicas":1}},
         "TaskTemplate":{"ContainerSpec":{"Image":"app"}}},"PreviousSpec":{"Name":"shop_web"},"Rollout":{"State":"pending"}}
        """;

    private const string Running = """
        [{"ID":"t","ServiceID":"web","NodeID":"n1","Slot":1,"DesiredState":"running","Status":{"State":"running"}}]
        """;

    private const string Node = """{"ID":"n1","Spec":{"Availability":"drain"},"Status":{"State":"ready"}}""";

    /// <summary>The HTTP client itself repeats a request up to three times if its connection closes.</summary>
    private static readonly Func<HttpContext, Task>[] Restart =
    [
        CutOffAsync, .. Enumerable.Repeat(CloseAsync, 5), Refusal(503, "unavailable"), Refusal(503, "locked"),
        Refusal(500, "no_leader"),
    ];

    [TestCase("service create app")]
    [TestCase("service update --force web")]
    [TestCase("service scale web=1")]
    [TestCase("service rollback web")]
    [TestCase("service wait job")]
    [TestCase("rollout status deployment/shop_web")]
    [TestCase("stack deploy -c - --resolve-image never shop")]
    [TestCase("stack rm shop")]
    [TestCase("node drain n1")]
    [TestCase("node drain --move-volumes n1")]
    [TestCase("volume move data n1")]
    [TestCase("volume rm data")]
    [TestCase("volume backup data")]
    [TestCase("volume restore data")]
    [TestCase("plugin enable policy")]
    [TestCase("ca --rotate")]
    [TestCase("-H ssh://manager.test service wait job")]
    [Category("Slow")]
    public async Task A_wait_survives_a_restart_at_any_request(string line)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var expected = await RunAsync(daemon, line, new());
        Assert.That(expected.ExitCode, Is.Zero, expected.Error);
        var requests = daemon.Seen.ToList();
        var firstPoll = Math.Max(requests.FindLastIndex(request => request.Method != "GET"), 0) + 1;
        // Later polls repeat the requests of the first ones.
        foreach (var start in Enumerable.Range(firstPoll, requests.Count - firstPoll).Take(8).Append(requests.Count - 1))
        {
            daemon.Fault = index => Restart.ElementAtOrDefault(index - start);
            var outcome = await RunAsync(daemon, line, new());
            Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, expected.Out)), $"{requests[start]}\n{outcome.Error}");
        }

        var clock = new SkippingClock();
        daemon.Fault = _ => CloseAsync;
        Assert.That(
            ((await RunAsync(daemon, line, clock)).ExitCode, clock.Elapsed), Is.EqualTo((ExitCode.Unreachable, TimeSpan.Zero)),
            "the first request is not retried");
    }

    [TestCase("service wait job", 503, ExitCode.Unreachable, 300)]
    [TestCase("service wait --timeout 20s job", 503, ExitCode.Unreachable, 20)]
    [TestCase("rollout status --timeout 20s deployment/shop_web", 503, ExitCode.Unreachable, 20)]
    [TestCase("service wait job", 401, ExitCode.Unreachable, 0)]
    [TestCase("volume move data n1", 403, ExitCode.Unreachable, 0)]
    [TestCase("volume move data n1", 404, ExitCode.NotFound, 0)]
    public async Task A_lasting_error_ends_the_wait_and_is_reported(string line, int status, int exitCode, int seconds)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.Fault = index => index > 0 ? Refusal(status, "lasting") : null;
        var clock = new SkippingClock();
        var outcome = await RunAsync(daemon, line, clock);
        Assert.That((outcome.ExitCode, (int)clock.Elapsed.TotalSeconds), Is.EqualTo((exitCode, seconds)), outcome.Error);
        Assert.That(outcome.Error.Split('\n').Count(text => text.Contains("lasting")), Is.InRange(1, 2));
    }

    [TestCase("volume move data n1", "POST /swarmnet/v1/volumes/data/move", """{"ID":"m","Volumes":["data"],"Phase":"finishing"}""")]
    [TestCase("volume restore data", "POST /swarmnet/v1/volume-backups/data/restore",
        """{"Runs":[{"ID":"r","Volume":"data","Operation":"restore","Phase":"stopping"}]}""")]
    public async Task An_outage_during_a_switch_names_the_tasks_that_may_be_down(string line, string route, string response)
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On(route, response);
        daemon.Fault = _ => daemon.Seen.SkipLast(1).Any(request => request.Method == "POST") ? Refusal(503, "unavailable") : null;
        var outcome = await CliRun.RunAsync(context => context with { Clock = new SkippingClock() }, ["-H", daemon.Address, .. line.Split(' ')]);
        Assert.That(outcome.Error.Split("tasks of volume data may be down"), Has.Length.EqualTo(2), outcome.Error);
    }

    [Test]
    public async Task An_outage_during_a_stop_first_update_names_the_replica_that_may_be_down()
    {
        await using var daemon = (await FakeDaemon.StartAsync())
            .On("GET /services/web", Web.Replace("\"Spec\"", """ "UpdateStatus":{"State":"updating"},"Spec" """, StringComparison.Ordinal))
            .On("GET /tasks", Running.Replace("running", "ready", StringComparison.Ordinal))
            .On("GET /nodes", $"[{Node}]").On("POST /services/web/update", "{}");
        daemon.Fault = index => index > 20 ? Refusal(503, "unavailable") : null;
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new SkippingClock() }, ["-H", daemon.Address, "service", "update", "--force", "web"]);
        Assert.That(outcome.Error, Does.Contain("shop_web.1 may be down until the managers return"));
    }

    [Test]
    public async Task A_wait_ends_when_the_host_is_no_longer_a_manager([Values("not_in_cluster", "not_manager")] string code)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.Fault = index => index > 0 ? Refusal(503, code) : null;
        var clock = new SkippingClock();
        var outcome = await RunAsync(daemon, "service wait job", clock);
        Assert.That((outcome.ExitCode, clock.Elapsed), Is.EqualTo((ExitCode.Unreachable, TimeSpan.Zero)), outcome.Error);
    }

    [Test]
    [Category("Slow")]
    public async Task A_wait_with_its_own_limit_keeps_its_exit_code_during_a_long_outage()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.Fault = _ => daemon.Seen.SkipLast(1).Any(request => request.Method == "POST") ? Refusal(503, "unavailable") : null;
        var outcome = await RunAsync(daemon, "ca --rotate", new());
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.NotConverged), outcome.Error);
    }

    [Test]
    public async Task A_live_display_continues_after_a_restart()
    {
        using var interrupt = new CancellationTokenSource();
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarmnet/v1/usage", "{}");
        daemon.Fault = index =>
        {
            if (index == 10 + (2 * Restart.Length))
                interrupt.Cancel();
            return Restart.ElementAtOrDefault(index - 10);
        };
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new SkippingClock(), OutIsTerminal = true, Variable = name => name == "TERM" ? "xterm" : null },
            ["-H", daemon.Address, "top", "tasks"], [], interrupt.Token);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Interrupted), outcome.Error);
        Assert.That(outcome.Out.Split("Waiting for the managers").Skip(1).Last(), Does.Contain("TASK"));
    }

    [Test]
    public async Task Outages_count_neither_together_nor_against_the_time_that_a_plugin_has_to_start()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.Fault = index => index is > 1 and < 400 and not 200 ? Refusal(503, "unavailable") : null;
        var outcome = await RunAsync(daemon, "plugin enable policy", new());
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    [Test]
    public async Task Ctrl_C_ends_a_wait_during_an_outage()
    {
        using var interrupt = new CancellationTokenSource();
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.Fault = index =>
        {
            if (index == 5)
                interrupt.Cancel();
            return index > 1 ? Refusal(503, "unavailable") : null;
        };
        var outcome = await RunAsync(daemon, "service scale web=1", new(), interrupt.Token);
        Assert.That(outcome.Error, Does.Contain("Stopped watching"));
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Interrupted));
    }

    private static Task<CliOutcome> RunAsync(FakeDaemon daemon, string line, SkippingClock clock, CancellationToken ct = default)
    {
        Script(daemon, line);
        return CliRun.RunAsync(
            context => context with
            {
                Clock = clock,
                Variable = name => name == ApiAddress.Variable ? daemon.Address : null,
                OpenInput = () => new MemoryStream("services: {web: {image: app}}"u8.ToArray()),
                StartSsh = _ => ApiConnection.OpenRaw(ApiAddress.Parse(daemon.Address)),
            },
            line.Split(' '), [], ct);
    }

    /// <summary>Each operation is in progress at first, and then succeeds.</summary>
    private static void Script(FakeDaemon daemon, string line)
    {
        daemon.Reset();
        On("GET /nodes", $"[{Node}]");
        On("GET /nodes/n1", Node);
        var ready = Web.Replace("pending", "ready", StringComparison.Ordinal);
        On("GET /services/web", Web, Web, Web, ready);
        On("GET /services", $"[{Web}]", $"[{Web}]", $"[{ready}]");
        On("GET /tasks", Running, line.Contains("drain") || line.Contains("stack rm") ? "[]" : Running);
        On("GET /services/job", Job(""), Job(""), Job(""","EndedAt":"2026-11-20T18:00:00Z","Outcome":"complete" """));
        On("GET /swarm", "{}", """{"RootRotationInProgress":true}""", """{"TLSInfo":{"TrustRoot":"new"}}""");
        On("GET /swarmnet/v1/plugins/policy", Plugin("starting"), Plugin("running"));
        On("GET /swarmnet/v1/volumes/data", Volume("unused"), Volume("removing"), "{}");
        On("GET /swarmnet/v1/nodes/n1/volume-moves", """{"Remaining":["data"]}""", "{}");
        On("GET /swarmnet/v1/volume-moves/m", """{"ID":"m"}""", """{"Phase":"completed","EndedAt":"2026-11-20T18:00:00Z"}""");
        On("GET /swarmnet/v1/volume-backups/data/runs", """[{"ID":"r"}]""", """[{"ID":"r","Phase":"succeeded","Snapshot":"s"}]""");
        On("POST /swarmnet/v1/explain/services", """{"Tasks":1,"Placed":1}""");
        On("POST /swarmnet/v1/stacks/shop/deploy", """{"Namespaces":[{"Changes":[{"Kind":"service","Name":"shop_web","Action":"create"}]}]}""");
        if (line.StartsWith("stack deploy", StringComparison.Ordinal))
            On(FakeDaemon.Features, "{}"); // its first request, which only a scripted route can fail
        On("POST /swarmnet/v1/deployments/plan", "{}");
        On("POST /services/create", """{"ID":"web"}""");
        On("POST /swarmnet/v1/volumes/data/move", """{"ID":"m"}""");
        On("POST /swarmnet/v1/volume-backups/data/runs", """{"Runs":[{"ID":"r"}]}""");
        On("POST /swarmnet/v1/volume-backups/data/restore", """{"Runs":[{"ID":"r"}]}""");
        foreach (var path in (string[])["secrets", "configs", "networks"])
            On($"GET /{path}", "[]");
        foreach (var path in (string[])["services/web/update", "nodes/n1/update", "swarm/update", "networks/create", "swarmnet/v1/plugins/policy/enable"])
            On($"POST /{path}", "{}");
        On("POST /swarmnet/v1/admission/review", "{}");
        On("DELETE /services/web", "");
        On("DELETE /swarmnet/v1/volumes/data", "");

        void On(string route, params string[] bodies) => Array.ForEach(bodies, body => daemon.On(route, body));

        static string Job(string end) => $$"""{"ID":"job","JobStatus":{"JobIteration":{"Index":1},"Runs":[{"Number":1{{end}} }]} }""";

        static string Plugin(string state) => $$"""{"Enabled":true,"Nodes":[{"Needed":true,"State":"{{state}}"}]}""";

        static string Volume(string state) => $$"""{"Copies":[{"ID":"c","State":"{{state}}"}]}""";
    }

    private static Task CloseAsync(HttpContext http)
    {
        http.Abort();
        return Task.CompletedTask;
    }

    private static Task CutOffAsync(HttpContext http)
    {
        http.Response.ContentLength = 100;
        return http.Response.WriteAsync("[");
    }

    private static Func<HttpContext, Task> Refusal(int status, string code) => http =>
    {
        http.Response.StatusCode = status;
        return http.Response.WriteAsync($$"""{"message":"{{code}}","code":"{{code}}"}""");
    };
}
