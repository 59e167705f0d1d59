using System.Text.Json.Nodes;
using Orchestrator.Client.Convergence;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>A role without <c>update service</c> records no revision, so its deployment awaits each service.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StackWaitTests
{
    private const string Ready = ""","Rollout":{"State":"ready"}""";
    private const string Pending = ""","Rollout":{"State":"pending"}""";

    private FakeDaemon daemon = null!;
    private StackFolder folder = null!;

    [SetUp]
    public async Task StartAsync()
    {
        daemon = (await FakeDaemon.StartAsync()).On("GET /nodes", "[]").On("POST /swarmnet/v1/stacks/shop/deploy", """
            {"Namespaces":[{"Changes":[{"Kind":"service","Name":"shop_db","Action":"none"},{"Kind":"service","Name":"shop_web","Action":"none"}]}]}
            """);
        folder = new StackFolder(daemon, "services: { web: { image: x }, db: { image: x } }");
    }

    [TearDown]
    public async Task StopAsync() => await daemon.DisposeAsync();

    [Test]
    public async Task Deploy_waits_until_all_services_run()
    {
        Deployed(db: Pending);
        Deployed().On("GET /tasks", $"[{Task("web")}]").On("GET /tasks", $"[{Task("web")}]").On("GET /tasks", $"[{Task("web")},{Task("db")}]");
        var outcome = await folder.RunAsync("deploy shop");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "")), outcome.Error);
        Assert.That(outcome.Error, Is.EqualTo("The stack is up to date.\nWaiting for shop_db: 0 out of 1 tasks\noverall progress: 2 out of 2 services\n"));
    }

    [Test]
    public void A_log_gets_a_summary_at_doubling_intervals()
    {
        using var output = new StringWriter { NewLine = "\n" };
        var printer = new ProgressPrinter(output, LineStyle.Plain, redraw: false);
        for (var second = 0; second < 300; second++)
            printer.Show([new(new("web", ServiceKind.Replicated, 300), new([], second, 300), new(RolloutPhase.Waiting))], TimeSpan.FromSeconds(second));
        Assert.That(output.ToString(), Is.EqualTo(string.Concat(((int[])[0, 30, 60, 120, 240]).Select(done => $"Waiting for web: {done} out of 300 tasks\n"))));
    }

    [Test]
    public void A_log_gets_the_reason_of_a_wait_once()
    {
        using var output = new StringWriter { NewLine = "\n" };
        var printer = new ProgressPrinter(output, LineStyle.Plain, redraw: false);
        foreach (var state in (string[])["assigned", "preparing", "ready"])
            printer.Show(
                [new(new("web", ServiceKind.Replicated, 1), new([new("1/1", state, "waiting for db")], 0, 1), new(RolloutPhase.Waiting))], TimeSpan.Zero);
        Assert.That(output.ToString(), Is.EqualTo("Waiting for web: 0 out of 1 tasks\nweb 1/1: waiting for db\n"));
    }

    [TestCase(Ready, "", 0, "succeeded")]
    [TestCase(Ready, " -d", 0, "unfinished")]
    [TestCase(Pending, " --timeout 0s", 6, "unfinished")]
    [TestCase(""","Rollout":{"State":"failed","Code":"paused","Message":"the update is paused"}""", "", 6, "failed")]
    public async Task Json_has_the_outcome_that_was_observed(string db, string flags, int exitCode, string expected)
    {
        Deployed(db: db).On("GET /tasks", $"[{Task("web")},{Task("db")}]");
        var outcome = await folder.RunAsync($"deploy --format json{flags} shop");
        var json = JsonNode.Parse(outcome.Out)!;
        Assert.That((outcome.ExitCode, (string?)json["Outcome"], json["Error"] is null), Is.EqualTo((exitCode, expected, exitCode == 0)), outcome.Error);
    }

    [Test]
    public async Task A_deploy_timeout_reports_why_services_have_not_converged()
    {
        Deployed(db: Pending).On("GET /tasks", $"[{Task("web")},{Task("db", "pending", "no suitable node")}]");
        var clock = new FakeTimeProvider();
        var running = folder.RunAsync("deploy -q --timeout 5s shop", clock, default);
        await clock.UntilTimerAsync(TimeSpan.FromMilliseconds(500)); // the pause after the first poll
        clock.Advance(TimeSpan.FromSeconds(5));
        var outcome = await running;
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
        Assert.That(outcome.Error, Does.Contain("stack shop has not converged within 5s: ").And.Contain(" of 2 services converged\n")
            .And.Contain("  shop_db: 0 of 1 tasks\n    1/1: no suitable node\n"));
    }

    [Test]
    public async Task An_earlier_rollback_of_an_unchanged_service_is_no_failure()
    {
        Deployed(web: ""","UpdateStatus":{"State":"rollback_completed"}""" + Ready).On("GET /tasks", $"[{Task("web")},{Task("db")}]");
        var outcome = await folder.RunAsync("deploy shop");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    [Test]
    public async Task A_paused_update_ends_the_waiting()
    {
        Deployed(web: ""","UpdateStatus":{"State":"paused","Message":"task failed"},"Rollout":{"State":"failed","Code":"paused","Message":"the update is paused: task failed"}""")
            .On("GET /tasks", "[]");
        var outcome = await folder.RunAsync("up shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(6));
        Assert.That(outcome.Error, Does.Contain("service shop_web: the update is paused: task failed"));
    }

    private static string Service(string name, string status) => $$$"""
        {"ID":"{{{name}}}","Spec":{"Name":"shop_{{{name}}}","Mode":{"Replicated":{"Replicas":1}},"TaskTemplate":{"ContainerSpec":{"Image":"x"} } }{{{status}}} }
        """;

    private static string Task(string service, string state = "running", string why = "") => $$$"""
        {"ID":"{{{service}}}t","ServiceID":"{{{service}}}","Slot":1,"DesiredState":"running","Status":{"State":"{{{state}}}","Err":"{{{why}}}"} }
        """;

    private FakeDaemon Deployed(string web = Ready, string db = Ready) => daemon.On("GET /services", $"[{Service("web", web)},{Service("db", db)}]");
}
