using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Upgrades real daemons from the previous release to this one, host by host, while clients write.</summary>
internal sealed class UpgradeTests
{
    /// <summary>Low enough that a returning manager gets a snapshot, even an older one from a newer leader.</summary>
    private const int SnapshotEntries = 100;

    private readonly List<DaemonProcess> _managers = [];
    private readonly List<DaemonProcess> _workers = [];
    private readonly List<string> _nodes = [];
    private string _released = "";

    [SetUp]
    public void Begin() => _released = ReleasedVersion.Require(ReleasedVersion.Previous);

    [TearDown]
    public async Task EndAsync()
    {
        foreach (var host in _managers.Concat(_workers))
            await host.DisposeAsync();
        _managers.Clear();
        _workers.Clear();
        _nodes.Clear();
    }

    [TestCase(1)]
    [TestCase(2, Category = "Long")]
    public async Task Hosts_are_upgraded_in_any_order_and_nothing_stops(int seed)
    {
        await StartAsync(managers: 3, workers: 2);
        var chance = new Random(seed);
        var order = _managers.Concat(_workers).ToArray();
        chance.Shuffle(order);
        await TestContext.Out.WriteLineAsync($"in the order {string.Join(' ', order.Select(NameOf))}");
        await _managers[0].Api.CreateAsync(ServiceSpecs.Web("web", 4));
        var before = await RunningAsync();
        List<string> removedJobs = [await RunDetachedAsync(_released, _managers[0])];
        var history = new History($"upgrade{seed}");
        foreach (var turns in history.Turns)
            await _managers[0].Api.CreateAsync(Registers.First(turns.Name));

        await using (var load = new WriteLoad(3, [.. _managers.Select(manager => manager.Api)], history, seed))
        {
            foreach (var host in order)
            {
                await history.ProgressAsync(20, $"{NameOf(host)} is next");
                if (IsLastOld(host))
                {
                    await MeetNewerLeaderAsync(host, history);
                    removedJobs.AddRange(await Task.WhenAll(
                        RunDetachedAsync(Programs.Swarmnet, host),
                        RunDetachedAsync(_released, _managers.First(manager => manager != host))));
                    await ReadArchiveOnEveryManagerAsync(removedJobs);
                }
                await RestartAsync(host, Programs.Swarmnet, chance);
                if (Old().Length == 1)
                    await StepBackAsync(host, chance);
                Assert.That(await RunningAsync(), Is.EquivalentTo(before), "tasks notice nothing");
                await ReadLogsOnEveryManagerAsync();
            }
            await history.ProgressAsync(20, "all are upgraded");
            await load.StopAsync();
        }
        Assert.That(await RunningAsync(), Is.EquivalentTo(before), "tasks notice nothing");
        await ReadArchiveOnEveryManagerAsync(removedJobs);
        await CheckAsync(history);
    }

    [Test]
    public async Task A_host_of_the_previous_release_joins_a_newer_cluster_and_runs_tasks()
    {
        await using var manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "new1" });
        var address = await manager.InitAsync(spec: SlowHeartbeats());
        var tokens = (await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!;
        await using var old = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "old1", Program = _released });
        (await old.JoinWithRetriesAsync((string)tokens["Worker"]!, address)).Succeeded();
        await manager.WaitReachableAsync(1);
        // A join returns before the node has its session.
        await Eventually.Get("two ready nodes", () => manager.Api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == 2);
        await manager.Api.CreateAsync(ServiceSpecs.Web("web", 4));
        var running = await manager.Api.WaitRunningAsync("web", 4);
        Assert.That(running.Select(task => task.NodeId).Distinct().Count(), Is.EqualTo(2));
        await Eventually.Get("statistics of all tasks", () => manager.Api.ReadAsync("/swarmnet/v1/usage"),
            usage => usage["Tasks"]!.AsArray().Count(task => (long?)task!["Use"]?["MemoryBytes"] > 0) == 4);
    }

    /// <summary>A host that starts slowly on a busy machine must not be marked down and lose its tasks.</summary>
    private static JsonObject SlowHeartbeats() => new() { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 30_000_000_000 } };

    private static string NameOf(DaemonProcess host) => host.Hostname;

    private DaemonProcess[] Old() => [.. _managers.Where(manager => manager.Program == _released)];

    private bool IsLastOld(DaemonProcess host) => Old() is [var last] && last == host;

    private async Task<(string Task, int Pid)[]> RunningAsync() =>
        [.. (await _managers[0].Api.WaitRunningAsync("web", 4)).Select(task => (task.Id, task.Pid))];

    private async Task ReadLogsOnEveryManagerAsync()
    {
        foreach (var manager in _managers)
            await Eventually.Get($"one line of each task at {NameOf(manager)}",
                () => manager.Api.GetAsync("/services/web/logs?stdout=1&stderr=1"),
                answer => answer.Body.Split("listening").Length == 5);
    }

    /// <returns>the name of the command's job, which is removed, so that only the log archive has its output</returns>
    private static async Task<string> RunDetachedAsync(string client, DaemonProcess manager)
    {
        var job = await RunAsync("exec", "--new", "--detach", "web", "echo", "detached");
        await RunAsync("service", "wait", job);
        await RunAsync("service", "rm", job);
        return job;

        async Task<string> RunAsync(params string[] arguments) =>
            (await Programs.RunAsync(client, ["--host", $"unix://{manager.Socket}", .. arguments])).Succeeded();
    }

    private Task<ProgramResult[]> ReadArchiveOnEveryManagerAsync(List<string> jobs) => Task.WhenAll(
        from manager in _managers
        from job in jobs
        select Eventually.Get($"the archived output of {job} at {NameOf(manager)}",
            () => manager.SwarmnetAsync("service", "logs", "--raw", "--since", "1h", job),
            logs => logs.Output == "detached\n"));

    private async Task StartAsync(int managers, int workers)
    {
        for (var at = 1; at <= managers + workers; at++)
            (at <= managers ? _managers : _workers).Add(DaemonProcess.Prepare(new DaemonSetup
            {
                Program = _released,
                Hostname = at <= managers ? $"m{at}" : $"w{at - managers}",
                MoreArguments = ["--raft-snapshot-entries", $"{SnapshotEntries}"],
            }));
        await Task.WhenAll(_managers.Concat(_workers).Select(host => host.StartAgainAsync()));
        var address = await _managers[0].InitAsync(spec: SlowHeartbeats());
        var tokens = (await _managers[0].Api.ReadAsync("/swarm"))["JoinTokens"]!;
        foreach (var manager in _managers.Skip(1))
            (await manager.JoinWithRetriesAsync((string)tokens["Manager"]!, address)).Succeeded();
        foreach (var joined in await Task.WhenAll(_workers.Select(worker => worker.JoinWithRetriesAsync((string)tokens["Worker"]!, address))))
            joined.Succeeded();
        foreach (var manager in _managers)
        {
            await manager.WaitReachableAsync(managers);
            _nodes.Add((string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!);
        }
    }

    /// <summary>Restarts the host gracefully, as a package upgrade does, or after a kill.</summary>
    private async Task RestartAsync(DaemonProcess host, string program, Random chance)
    {
        if (chance.Next(3) == 0)
            await host.Kill9Async();
        else
            await host.TerminateAsync();
        await StartAgainAsync(host, program);
    }

    private async Task StartAgainAsync(DaemonProcess host, string program)
    {
        host.Program = program;
        await host.StartAgainAsync();
        foreach (var manager in _managers)
            await manager.WaitReachableAsync(_managers.Count);
    }

    /// <summary>
    /// Checks that this version replays the mixed-version log to the same state as the older manager did.
    /// Then keeps that manager down until a newer leader must send it a snapshot.
    /// </summary>
    private async Task MeetNewerLeaderAsync(DaemonProcess old, History history)
    {
        await old.TerminateAsync();
        var member = RecoveredMember.Open(LogOf(old), _nodes[_managers.IndexOf(old)]);
        Assert.That(member.SnapshotIndex, Is.GreaterThan(0));
        Assert.That(member.Replayed(member.SnapshotIndex).Bytes, Is.EqualTo(member.StateAt(member.SnapshotIndex).Bytes));
        await history.ProgressAsync(2 * SnapshotEntries, $"{NameOf(old)} is away");
        await StartAgainAsync(old, _released);
    }

    /// <summary>Downgrades the host and upgrades it again.</summary>
    private async Task StepBackAsync(DaemonProcess host, Random chance)
    {
        await RestartAsync(host, _released, chance);
        await RestartAsync(host, Programs.Swarmnet, chance);
    }

    /// <summary>Checks that no acknowledged write is lost and that all managers have the same state.</summary>
    private async Task CheckAsync(History history)
    {
        await TestContext.Out.WriteLineAsync($"{history.Count(WriteOutcome.Acknowledged)} writes acknowledged, "
            + $"{history.Count(WriteOutcome.Refused)} refused, {history.Count(WriteOutcome.Unknown)} unknown");
        var last = await _managers[0].Api.CreateAsync(ServiceSpecs.Service("last", 0, "sleep", "1"));
        var index = (ulong)(long)(await _managers[0].Api.ReadAsync($"/services/{last}"))["Version"]!["Index"]!;
        await Verdict.ReadAsync(_managers, history);
        foreach (var manager in _managers)
            await manager.Kill9Async();
        var members = _managers.Select((manager, at) => RecoveredMember.Open(LogOf(manager), _nodes[at])).ToArray();
        Verdict.SameState(members, Math.Max(index, members.Max(member => member.SnapshotIndex)));
    }

    private static string LogOf(DaemonProcess manager) => Path.Combine(manager.DataDirectory, "raft");
}
