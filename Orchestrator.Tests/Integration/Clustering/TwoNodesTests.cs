using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>A manager and a worker on one host, each a daemon of its own.</summary>
internal sealed class TwoNodesTests
{
    private readonly ReusedDaemon _first = new(new DaemonSetup { Hostname = "manager" });
    private readonly ReusedDaemon _second = new(new DaemonSetup { Hostname = "worker" });
#pragma warning disable NUnit1032 // the reused daemons own them
    private DaemonProcess _manager = null!;
    private DaemonProcess _worker = null!;
#pragma warning restore NUnit1032
    private string _address = "";

    [SetUp]
    public async Task StartAsync()
    {
        _manager = await _first.GetAsync();
        _worker = await _second.GetAsync();
        _address = await _manager.InitAsync();
        await JoinAsync();
    }

    [TearDown]
    public Task ResetAsync() => Task.WhenAll(_first.ResetAsync(), _second.ResetAsync());

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        await _first.DisposeAsync();
        await _second.DisposeAsync();
    }

    [Test]
    public async Task Tasks_spread_move_away_on_drain_and_come_back()
    {
        await CreateWebAsync(4);
        Assert.That(_worker.TaskProcesses(), Has.Length.EqualTo(2));
        (await _manager.SwarmnetAsync("node", "update", "--availability", "drain", "worker")).Succeeded();
        await Eventually.True("the end of the worker's tasks", () => _worker.Shims().IsEmpty);
        await _manager.Api.WaitRunningAsync("web", 4);
        Assert.That(_manager.TaskProcesses(), Has.Length.EqualTo(4));
        (await _manager.SwarmnetAsync("node", "update", "--availability", "active", "worker")).Succeeded();
        (await _manager.SwarmnetAsync("service", "scale", "-d", "web=6")).Succeeded();
        await _manager.Api.WaitRunningAsync("web", 6);
        Assert.That(_worker.TaskProcesses(), Has.Length.EqualTo(2), "the new ones go where there is room");
    }

    [Test]
    [Category("Long")]
    public async Task Waiting_for_a_drain_reports_why_tasks_remain_until_the_deadline()
    {
        (await _manager.SwarmnetAsync("service", "create", "--quiet", "--name", "bound", "--constraint",
            "node.hostname==worker", "sleep", "6000")).Succeeded();
        var drained = await _manager.SwarmnetAsync(
            "node", "update", "--availability", "drain", "--wait", "--deadline", "15s", "worker");
        drained.Succeeded();
        Assert.That(drained.Errors, Does.Contain("1 task remaining on the node")
            .And.Contain("bound.1 keeps running; its replacement is waiting")
            .And.Contain("no suitable node").And.EndWith("no tasks remain on the node\n"));
        (await _manager.SwarmnetAsync("node", "update", "--availability", "active", "worker")).Succeeded();
        await _manager.Api.WaitRunningAsync("bound", 1);
        Assert.That((await _manager.SwarmnetAsync("node", "inspect", "worker")).Succeeded(),
            Does.Not.Contain("drain-deadline"), "it was for this time");
    }

    [Test]
    public async Task Top_shows_the_resource_usage_of_tasks_on_every_node()
    {
        await CreateWebAsync(2, serves: true);
        var shown = (await _manager.SwarmnetAsync("top", "tasks", "--format", "{{.Node}} {{.Name}} {{.PIDs}} {{.MemUsage}}"))
            .Succeeded().Split('\n').Order().ToArray();
        Assert.That(shown, Has.Length.EqualTo(2));
        Assert.That(shown[0], Does.Match("^manager web\\.[12] [1-9][0-9]* [1-9]"));
        Assert.That(shown[1], Does.Match("^worker web\\.[12] [1-9][0-9]* [1-9]"));
    }

    [Test]
    public async Task A_worker_that_restarts_keeps_its_tasks_and_logs_of_both_nodes_merge()
    {
        // However long the restart takes, the worker must not be marked as down.
        (await _manager.SwarmnetAsync("update", "--dispatcher-heartbeat", "1m")).Succeeded();
        var before = await CreateWebAsync(4, serves: true);
        await _worker.Kill9Async();
        Assert.That(_worker.TaskProcesses(), Has.Length.EqualTo(2));
        await _worker.StartAgainAsync();
        await ReadyAsync("ready");
        var after = await _manager.Api.WaitRunningAsync("web", 4);
        Assert.That(after.Select(task => task.Pid), Is.EquivalentTo(before.Select(task => task.Pid)));
        var logs = await Eventually.Get("a line of each of the four tasks",
            async () => (await _manager.SwarmnetAsync("service", "logs", "web")).Output.Trim().Split('\n'),
            lines => lines.Length == 4);
        Assert.That(logs, Has.All.Contain("listening on http"));
    }

    [Test]
    public async Task A_manager_that_restarts_finds_its_worker_again()
    {
        var before = await CreateWebAsync(4);
        await _manager.Kill9Async();
        await _manager.StartAgainAsync();
        await ReadyAsync("ready");
        (await _manager.Api.UpdateAsync("web", spec => spec["Mode"]!["Replicated"]!["Replicas"] = 6)).Succeeded();
        var after = await _manager.Api.WaitRunningAsync("web", 6);
        Assert.That(before.Select(task => task.Pid), Is.SubsetOf(after.Select(task => task.Pid)));
        Assert.That(_worker.TaskProcesses(), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_removed_node_stops_its_tasks_and_is_refused_until_it_rejoins()
    {
        await CreateWebAsync(4);
        var refused = await _manager.SwarmnetAsync("node", "rm", "worker");
        Assert.That(refused.ExitCode, Is.Not.Zero);
        Assert.That(refused.Errors, Does.Contain("not down"));
        (await _manager.SwarmnetAsync("node", "rm", "--force", "worker")).Succeeded();
        await Eventually.True("the end of the removed node's tasks", () => _worker.Shims().IsEmpty);
        await _manager.Api.WaitRunningAsync("web", 4);
        await Eventually.Get("a worker outside the cluster", () => _worker.Api.ReadAsync("/info"),
            info => (string?)info["Swarm"]!["LocalNodeState"] == "inactive");
        await JoinAsync();
        Assert.That((await _manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_worker_that_leaves_is_down_and_can_be_removed()
    {
        await CreateWebAsync(4);
        (await _worker.SwarmnetAsync("leave")).Succeeded();
        Assert.That(_worker.Shims(), Is.Empty);
        await ReadyAsync("down");
        await _manager.Api.WaitRunningAsync("web", 4);
        (await _manager.SwarmnetAsync("node", "rm", "worker")).Succeeded();
        Assert.That((await _manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_rotated_token_replaces_the_old_one_without_affecting_members()
    {
        var old = (await _manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        var fresh = (await _manager.SwarmnetAsync("join-token", "--rotate", "-q", "worker")).Succeeded();
        Assert.That(fresh, Is.Not.EqualTo(old).And.StartsWith("SWMTKN-1-"));
        await using var third = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "third" });
        Assert.That((await third.SwarmnetAsync("join", "--token", old, _address)).ExitCode, Is.Not.Zero);
        (await third.SwarmnetAsync("join", "--token", fresh, _address)).Succeeded();
        await ReadyAsync("ready");
        Assert.That((await _manager.Api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(3));
    }

    private async Task<ImmutableArray<TaskReading>> CreateWebAsync(int replicas, bool serves = false)
    {
        await _manager.Api.CreateAsync(serves ? ServiceSpecs.Web("web", replicas) : ServiceSpecs.Idle("web", replicas));
        return await _manager.Api.WaitRunningAsync("web", replicas);
    }

    private async Task JoinAsync()
    {
        var token = (string)(await _manager.Api.ReadAsync("/swarm"))["JoinTokens"]!["Worker"]!;
        (await _worker.SwarmnetAsync("join", "--token", token, _address)).Succeeded();
        await ReadyAsync("ready");
    }

    private async Task<JsonNode> ReadyAsync(string state) => await Eventually.Get(
        $"a worker that is {state}", () => _manager.Api.ReadAsync("/nodes"),
        nodes => nodes.AsArray().Any(node => (string?)node!["Description"]?["Hostname"] == "worker"
            && (string?)node["Status"]!["State"] == state));
}
