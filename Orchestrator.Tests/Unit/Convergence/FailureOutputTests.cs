using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Convergence;

/// <summary>Commands show why a task fails, against the real API.</summary>
public sealed class FailureOutputTests
{
    private const string Exit = "task: non-zero exit (1)";

    private ApiHost _host = null!;
    private Service _db = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _db = await _host.CreateServiceAsync("db");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("explain service db")]
    [TestCase("explain task db.1")]
    public async Task Explain_shows_the_output_as_inert_text(string line)
    {
        await CrashAsync("\e[31mno\e[0m\e]0;title\a pass\u202eword\b\r\n::error::run swarmnet service ls\n");
        var outcome = await RunAsync(line);
        Assert.That(outcome.Out, Does.Contain("  | no password\n  | ::error::run swarmnet service ls\n"), outcome.Error);
    }

    [Test]
    public async Task A_wait_shows_the_cause_once_while_the_task_is_still_retried()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        using var interrupt = new CancellationTokenSource();
        daemon.On("POST /services/create", """{"ID":"db"}""").On("GET /nodes", "[]")
            .On("GET /services/db", """{"ID":"db","Spec":{"Name":"db"},"Rollout":{"State":"pending"}}""")
            .On("GET /tasks", """[{"ID":"t","Slot":1,"DesiredState":"ready","Status":{"State":"ready","Err":"crash loop"}}]""");
        foreach (var attempt in new[] { 1, 2 })
            daemon.On("GET /swarmnet/v1/failures", $$"""{"Tasks":[{"TaskID":"t{{attempt}}","Service":"db","Name":"db.1","Err":"exit"}]}""")
                .On($"GET /swarmnet/v1/tasks/t{attempt}/last-output", $$"""{"Lines":["12:0{{attempt}} no password"]}""");
        daemon.OnRequest = _ =>
        {
            if (daemon.Seen.Count == 30)
                interrupt.Cancel();
        };
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new SkippingClock() }, ["-H", daemon.Address, "service", "create", "-q", "app"], [], interrupt.Token);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Interrupted), outcome.Error);
        Assert.That(outcome.Error.Split('\n').Where(text => text.Contains("no password")), Is.EqualTo(new[] { "  | 12:01 no password" }));
        Assert.That(daemon.Seen.Count(request => request.Path.EndsWith("last-output")), Is.EqualTo(2));
    }

    [Test]
    public async Task A_caller_who_may_not_read_logs_gets_the_error_without_the_output()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /swarmnet/v1/explain/services/db", """{"ServiceID":"db","Name":"db"}""")
            .On("GET /swarmnet/v1/failures", """{"Tasks":[{"TaskID":"t","Name":"db.1","Err":"out of memory"}]}""")
            .On("GET /swarmnet/v1/tasks/t/last-output", """{"message":"lacks read log"}""", 403);
        var outcome = await CliRun.RunAsync(daemon, "explain", "service", "db");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Out, Does.Contain("out of memory").And.Contain("lacks read log"));
    }

    [Test]
    public async Task A_service_that_waits_shows_the_failure_of_its_indirect_dependency()
    {
        await CrashAsync("no password\n");
        foreach (var (name, other) in new[] { ("api", "db"), ("web", "api") })
            await _host.PostAsync("/services/create", $$"""
                {"Name":"{{name}}","Labels":{"swarmnet.depends-on":"{{other}}:healthy"},"TaskTemplate":{"ContainerSpec":{"Image":"app"} } }
                """);
        Assert.That((await RunAsync("explain service web")).Out, Does.Contain($"db.1 on manager1: {Exit}").And.Contain("| no password"));
    }

    [Test]
    public async Task The_failure_of_another_revision_is_shown_only_after_an_automatic_rollback()
    {
        await CrashAsync("no password\n");
        await RunAsync("service update -d --env-add A=1 db");
        Assert.That((await _host.GetAsync("/swarmnet/v1/failures?services=db")).Json["Tasks"]!.AsArray(), Is.Empty);

        await _host.ApplyAsync(Change.Update(_host.State.Service(_db.Id)! with
        {
            PreviousRevision = null,
            UpdateStatus = new UpdateStatus { State = UpdateState.RollbackCompleted, From = _db.TemplateRevision },
        }));
        Assert.That((await RunAsync("explain service db")).Out, Does.Contain("| no password"));
    }

    [TestCase(TaskState.Failed, "init container setup failed: exit code 1: sidecar proxy", "setup")]
    [TestCase(TaskState.Running, "not ready: sidecar proxy is restarting: exit code 1", "proxy")]
    [TestCase(TaskState.Starting, "not ready: GET /: 500", "")]
    [TestCase(TaskState.Running, "not ready: sidecar proxy is starting", null)]
    [TestCase(TaskState.Running, "stopped: backup", null)]
    public async Task The_output_is_that_of_the_failing_container(TaskState state, string error, string? container)
    {
        var task = await _host.AddTaskAsync(_db, 1, state, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Update(task with
        {
            Status = task.Status with { Error = error, Containers = [new() { Name = "proxy" }, new() { Name = "setup" }] },
        }));
        _host.Logs.End(task.Id);
        await RunAsync("explain service db");
        Assert.That(_host.Logs.LastOptions?.Container, Is.EqualTo(container));
    }

    [Test]
    public async Task A_crash_is_no_reason_to_reset_a_volume([Values(0, 1)] int maxPerNode, [Values("table", "json")] string format)
    {
        await RunAsync($"service update -d --mount-add src=data,dst=/data --replicas-max-per-node {maxPerNode} db");
        _db = _host.State.Service(_db.Id)!;
        await _host.ApplyAsync(
            Change.Create(ApiHost.SampleNode("node2", "worker2")),
            Change.Create(new Volume { Id = "v", Name = "data", EngineName = "data", NodeId = FakeNode.Id, Slots = ["db.1"], IsCreated = true }));
        await CrashAsync("no password\n");
        Assert.That(
            (await RunAsync($"explain service db --format {format}")).Out,
            Does.Contain(format == "json" ? "volume not on 1 node" : "no password").And.Not.Contain("volume reset"));
    }

    [TestCase(2, 0)]
    [TestCase(3, 1)]
    public async Task Doctor_warns_of_a_crash_loop(int failures, int findings)
    {
        await CrashAsync("", failures);
        Assert.That(
            new ServiceProblems(_host.State, _db.Meta.CreatedAt).All().Select(one => (one.Finding.Severity, one.Finding.Summary))
                .Where(one => one.Summary.Contains("crash loop", StringComparison.Ordinal)),
            Is.EqualTo(Enumerable.Repeat((Severity.Warn, "service db is in a crash loop"), findings)));
    }

    [TestCase("logs web", "shop_web")]
    [TestCase("service logs web", "shop_web")]
    [TestCase("service ps web", "shop_web")]
    [TestCase("service scale web=2", "shop_web")]
    [TestCase("service rm web", "shop_web")]
    [TestCase("explain service web", "shop_web")]
    [TestCase("volume inspect data", "shop_data")]
    [TestCase("volume backup data", "shop_data")]
    [TestCase("volume restore data", "shop_data")]
    [TestCase("volume rm data", "shop_data")]
    public async Task A_name_without_its_stack_gets_a_suggestion(string line, string name)
    {
        await _host.CreateServiceAsync("shop_web");
        await _host.ApplyAsync(Change.Create(new Volume { Id = "v", Name = "shop_data", EngineName = "shop_data", NodeId = FakeNode.Id, IsCreated = true }));
        var outcome = await RunAsync(line);
        Assert.That((outcome.ExitCode, outcome.Error.Contains($"Did you mean {name}?")), Is.EqualTo((ExitCode.NotFound, true)), outcome.Error);
    }

    private async Task CrashAsync(string output, int failures = 1)
    {
        var failed = await _host.AddTaskAsync(_db, 1, TaskState.Failed, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Update(failed with { Desired = TaskState.Shutdown, Status = failed.Status with { Error = Exit } }));
        var next = await _host.AddTaskAsync(_db, 1, TaskState.Ready, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Update(next with
        {
            Desired = TaskState.Ready, Restart = new RestartRecord { Replaces = failed.Id, Failures = failures, NotBefore = next.Meta.CreatedAt },
        }));
        _host.Logs.Say(failed.Id, output);
        _host.Logs.End(failed.Id);
    }

    private Task<CliOutcome> RunAsync(string line) => CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:"), .. line.Split(' ')]);
}
