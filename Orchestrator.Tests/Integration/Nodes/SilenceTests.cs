using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Nodes;

/// <summary>A manager and a worker with the default heartbeat timeout of three seconds. The tests run alone on the
/// machine because they depend on timing.</summary>
[NonParallelizable]
[Category("Quiet")]
internal sealed class SilenceTests
{
    private static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(3);

    private DaemonProcess _manager = null!;
    private DaemonProcess _worker = null!;
    private ImmutableArray<TaskReading> _tasks;

    [SetUp]
    public async Task StartAsync()
    {
        _manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "manager" });
        _worker = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "worker" });
        var address = await _manager.InitAsync(spec: []);
        var token = (await _manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        (await _worker.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await WorkerAsync("ready");
        await _manager.Api.CreateAsync(ServiceSpecs.Web("web", 4));
        _tasks = await _manager.Api.WaitRunningAsync("web", 4);
        Assert.That(_worker.TaskProcesses(), Has.Length.EqualTo(2));
    }

    [TearDown]
    public async Task EndAsync()
    {
        if (_manager is not null)
            await _manager.DisposeAsync();
        if (_worker is not null)
            await _worker.DisposeAsync();
    }

    [Test]
    public async Task A_stalled_manager_marks_no_node_as_down()
    {
        Programs.Kill(_manager.Pid, "STOP");
        await PassedAsync(DownAfter * 3);
        Programs.Kill(_manager.Pid, "CONT");

        await WorkerAsync("ready");
        await PassedAsync(DownAfter * 3);

        await NothingIsReplacedAsync();
        Assert.That(_manager.ReadLog(), Does.Contain("This manager stalled").And.Not.Contains("is down"));
    }

    [TestCase("TERM")]
    [TestCase("KILL")]
    public async Task A_daemon_that_starts_again_keeps_its_tasks(string signal)
    {
        var downtime = PassedAsync(DownAfter * 1.2);
        Programs.Kill(_worker.Pid, signal);
        await _worker.ExitCodeAsync();
        var node = await WorkerAsync("unknown");
        Assert.That((string?)node["Status"]!["Message"], Is.EqualTo("its daemon has stopped"));
        await downtime;
        await _worker.StartAgainAsync();

        await WorkerAsync("ready");
        await NothingIsReplacedAsync();
    }

    [Test]
    public async Task A_node_without_heartbeats_becomes_unknown_then_down_and_ready_on_its_return()
    {
        var start = TimeProvider.System.GetTimestamp();
        Programs.Kill(_worker.Pid, "STOP");
        await WorkerAsync("unknown");
        await WorkerAsync("down");
        var took = TimeProvider.System.GetElapsedTime(start);
        await Eventually.True("all tasks on the manager", () => _manager.TaskProcesses().Length == 4);
        Programs.Kill(_worker.Pid, "CONT");
        await WorkerAsync("ready");
        await Eventually.True("the end of the tasks that were replaced", () => _worker.Shims().IsEmpty);
        TestContext.Out.WriteLine($"lost after {took.TotalSeconds:0.0} s");
        Assert.That(took, Is.GreaterThan(DownAfter - TimeSpan.FromSeconds(1.1)), "a heartbeat may have come just before");
    }

    private async Task NothingIsReplacedAsync() => Assert.That(
        (await _manager.Api.TasksAsync("web")).Select(task => (task.Id, task.State)),
        Is.EquivalentTo(_tasks.Select(task => (task.Id, "running"))));

    private async Task<JsonNode> WorkerAsync(string state) => (await Eventually.Get(
        $"a worker that is {state}",
        async () => (await _manager.Api.ReadAsync("/nodes")).AsArray()
            .FirstOrDefault(node => (string?)node!["Description"]?["Hostname"] == "worker"),
        node => (string?)node?["Status"]!["State"] == state))!;

    private static Task PassedAsync(TimeSpan time)
    {
        var start = TimeProvider.System.GetTimestamp();
        return Eventually.True($"{time}", () => TimeProvider.System.GetElapsedTime(start) >= time);
    }
}
