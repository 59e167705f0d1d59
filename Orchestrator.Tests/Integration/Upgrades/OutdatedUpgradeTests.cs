using System.Diagnostics;
using Orchestrator.Tests.Integration.Networks;
using Orchestrator.Tests.Integration.Volumes;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>
/// Upgrades a cluster that is too old to run beside this version, by stopping all managers. Hosts 1 to 3 are managers.
/// The worker runs PostgreSQL on a volume, and every host runs a task of the service web.
/// </summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class OutdatedUpgradeTests
{
    private const int Worker = 4;
    private const int WebPort = 8600;

    private static readonly int[] Managers = [1, 2, 3];
    private static readonly int[] Hosts = [.. Managers, Worker];

    /// <summary>Longer than a new leader waits for a node's heartbeat, with the period that the lab sets.</summary>
    private static readonly TimeSpan BeyondHeartbeatTimeout = TimeSpan.FromSeconds(45);

    private LabCluster _cluster = null!;
    private TaskEventLog _engines = null!;
    private MovingDatabase _database = null!;
    private ImmutableArray<string> _containers;
    private (string Task, string Container)[] _tasks = [];
    private TaskEvent[] _firstStarts = [];

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await LabCluster.StartAsync(
            ClientKind.Swarmnet, Hosts.Length, program: ReleasedVersion.Require(ReleasedVersion.Outdated));
        _engines = new TaskEventLog(_cluster.Lab, Hosts.Length);
        await _cluster.MustAsync("node promote host2 host3");
        await WaitForManagersAsync();

        // The label only chooses the first host. Afterwards the database could start on any other, without its rows.
        await _cluster.MustAsync($"node update --label-add disk=ssd host{Worker}");
        _database = new MovingDatabase(_cluster);
        await _database.DeployAsync(flags: ["--constraint", "node.labels.disk==ssd"]);
        foreach (var host in Managers)
            await _cluster.MustAsync($"node update --label-add disk=ssd host{host}");
        await _cluster.CreateWebAsync("web", "--replicas", "4", "--network", "back", "-p", $"{WebPort}:80");
        await _cluster.Api.WaitRunningAsync("web", 4);
        await _cluster.WaitSpreadAsync(2, 1, 1, 2);

        _containers = await _cluster.AllContainersAsync();
        _tasks = await TasksAsync();
        _firstStarts = await Eventually.Get("the start of each container", () => Task.FromResult(_engines.Read()),
            events => events.Sum(entry => entry.IsStart ? 1 : -1) == _containers.Length);
    }

    [TearDown]
    public async Task StopAsync()
    {
        if (_engines is not null)
            await _engines.DisposeAsync();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task After_all_daemons_were_stopped_the_containers_are_adopted_and_the_database_keeps_its_rows()
    {
        await StopDaemonsAsync(Hosts);
        await StartUpgradedAsync(Hosts);
        await WaitForWritesAsync();

        await HoldAsync(AssertAllNodesReadyAsync);
        await WaitForEveryWebTaskAsync(4);
        await ReplaceDatabaseTaskAsync();
    }

    [Test]
    public async Task Until_the_last_manager_is_back_reads_work_writes_are_refused_and_no_task_is_replaced()
    {
        await StopDaemonsAsync(Hosts);
        await StartUpgradedAsync(1, 2, Worker);
        await _cluster.WaitOutputAsync("service ls", "web");
        await _cluster.WaitOutputAsync("service scale -d web=5", "host3");

        await HoldAsync(async () =>
        {
            foreach (var host in (int[])[1, 2])
            {
                var refused = await _cluster.Daemon(host).SwarmnetAsync("service", "scale", "-d", "web=5");
                Assert.That(refused.ExitCode, Is.Not.Zero, refused.All);
                Assert.That(refused.Errors, Does.Contain("host3"));
                var listed = await _cluster.Daemon(host).SwarmnetAsync("service", "ls", "--format", "{{.Name}}");
                Assert.That(listed.Succeeded(), Is.EqualTo("db\nweb\nwriter"));
            }
        });
        await _database.AssertNoRowIsLostAsync(Worker);

        await StartUpgradedAsync(3);
        await WaitForWritesAsync();
        await HoldAsync(AssertAllNodesReadyAsync);
        await ReplaceDatabaseTaskAsync();
    }

    [Test]
    public async Task An_outdated_worker_keeps_its_tasks_gets_no_new_ones_and_has_a_problem_until_its_upgrade()
    {
        await StopDaemonsAsync(Managers);
        await StartUpgradedAsync(Managers);
        await WaitForWritesAsync();

        await Eventually.Get("a problem that names the worker", DoctorAsync, NamesOutdatedWorker);
        await HoldAsync(AssertAllNodesReadyAsync);
        await _database.AssertNoRowIsLostAsync(Worker);

        var kept = await _cluster.ContainersAsync(Worker);
        await _cluster.CreateWebAsync("pinned", "--constraint", $"node.hostname==host{Worker}");
        await _cluster.MustAsync("service scale -d web=8");
        await WaitForEveryWebTaskAsync(8);
        await _cluster.WaitOutputAsync("service ps --no-trunc pinned", "no suitable node");
        Assert.That(await _cluster.ContainersAsync(Worker), Is.EqualTo(kept));

        await StopDaemonsAsync(Worker);
        await StartUpgradedAsync(Worker);
        await _cluster.Api.WaitRunningAsync("pinned", 1);
        await Eventually.Get("the end of the problem", DoctorAsync, report => !NamesOutdatedWorker(report));
        Assert.That(await _cluster.AllContainersAsync(), Is.SupersetOf(_containers));
        await WaitForEveryWebTaskAsync(8);
        await ReplaceDatabaseTaskAsync();
    }

    private static bool NamesOutdatedWorker(string report) => report.Split('\n').Any(line =>
        line.Contains($"host{Worker}", StringComparison.Ordinal)
        && line.Contains("swarmnet 0.6", StringComparison.Ordinal));

    private async Task<string> DoctorAsync()
    {
        var report = await _cluster.RunAsync("doctor");
        Assert.That(report.Output, Is.Not.Empty, report.Errors);
        return report.Output;
    }

    private Task<int[]> StopDaemonsAsync(params int[] hosts) =>
        Task.WhenAll(hosts.Select(host => _cluster.Daemon(host).TerminateAsync()));

    private Task StartUpgradedAsync(params int[] hosts) => Task.WhenAll(hosts.Select(_cluster.Daemon).Select(daemon =>
    {
        daemon.Program = Programs.Swarmnet;
        return daemon.StartAgainAsync();
    }));

    private async Task WaitForManagersAsync()
    {
        foreach (var host in Managers)
            await _cluster.Daemon(host).WaitReachableAsync(Managers.Length);
    }

    private async Task WaitForWritesAsync()
    {
        await WaitForManagersAsync();
        await Eventually.Get("an accepted write",
            () => _cluster.RunAsync("node", "update", "--label-add", "upgraded=yes", "host1"), result => result.ExitCode == 0);
    }

    private async Task<(string Task, string Container)[]> TasksAsync() =>
        [.. (await _cluster.Api.TasksAsync()).Where(task => task.IsMeantToRun).Select(task => (task.Id, task.ContainerId))];

    private async Task AssertAllNodesReadyAsync() => Assert.That(
        (await _cluster.Api.ReadAsync("/nodes")).AsArray().Select(node => (string?)node!["Status"]!["State"]),
        Has.Exactly(Hosts.Length).EqualTo("ready"));

    /// <summary>Repeats the check until a lost node would have lost its tasks. No task may change meanwhile.</summary>
    private async Task HoldAsync(Func<Task> check)
    {
        var clock = Stopwatch.StartNew();
        await Eventually.Get("the end of the heartbeat timeout", async () =>
        {
            await check();
            Assert.That(await TasksAsync(), Is.EquivalentTo(_tasks), "the cluster's tasks");
            Assert.That(_engines.Read(), Is.EqualTo(_firstStarts), "the engines' events");
            return clock.Elapsed;
        }, elapsed => elapsed > BeyondHeartbeatTimeout, patience: 3 * BeyondHeartbeatTimeout, pauseMs: 250);
        Assert.That(await _cluster.AllContainersAsync(), Is.EqualTo(_containers));
    }

    /// <summary>Through the published port of a manager and of the worker.</summary>
    private async Task WaitForEveryWebTaskAsync(int replicas)
    {
        var names = (await _cluster.Api.WaitRunningAsync("web", replicas)).Select(task => task.NameOf("web")).ToArray();
        foreach (var host in (int[])[1, Worker])
        {
            var missing = names.ToHashSet();
            await Eventually.Get($"a response of every task through host{host}", async () =>
            {
                var response = await _cluster.Lab.Client.AskAsync(_cluster.Lab.Address(host), WebPort);
                missing.RemoveWhere(name => response.StartsWith(name, StringComparison.Ordinal));
                return missing;
            }, rest => rest.Count == 0);
        }
    }

    /// <summary>The upgraded daemon must control the adopted container, and its successor must find the volume.</summary>
    private async Task ReplaceDatabaseTaskAsync()
    {
        await _database.AssertNoRowIsLostAsync(Worker);
        await _cluster.MustAsync("service update -d --force db");
        var events = await Eventually.Get(
            "the database's next container",
            () => Task.FromResult(_engines.Read().Except(_firstStarts).Where(entry => entry.Slot == "db.1").ToArray()),
            seen => seen.Any(entry => entry.IsStart), MovingDatabase.Patience);
        Assert.That(events.Select(entry => (entry.Host, entry.IsStart)), Is.EqualTo(new[] { (Worker, false), (Worker, true) }));
        await _database.AssertNoRowIsLostAsync(Worker);
        _engines.AssertNoSlotRanTwice();
    }
}
