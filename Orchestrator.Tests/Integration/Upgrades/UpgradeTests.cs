using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Upgrades real daemons from a released version to this one, host by host, while clients write.</summary>
[TestFixture(ReleasedVersion.First, Category = "Long"), TestFixture(ReleasedVersion.Second, Category = "Long")]
[TestFixture(ReleasedVersion.Fifth)]
internal sealed class UpgradeTests(string release)
{
    /// <summary>Low enough that a returning manager gets a snapshot, even an older one from a newer leader.</summary>
    private const int SnapshotEntries = 100;

    private readonly List<DaemonProcess> _managers = [];
    private readonly List<DaemonProcess> _workers = [];
    private readonly List<string> _nodes = [];
    private string _released = "";

    /// <summary>Pods are the new feature that the tests request. Later releases differ only in their format.</summary>
    private bool LacksPods => release is ReleasedVersion.First or ReleasedVersion.Second;

    [SetUp]
    public void Begin() => _released = ReleasedVersion.Require(release);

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
        var before = await _managers[0].Api.WaitRunningAsync("web", 4);
        var history = new History($"upgrade{seed}");
        foreach (var turns in history.Turns)
            await _managers[0].Api.CreateAsync(Registers.First(turns.Name));

        await using (var load = new WriteLoad(3, [.. _managers.Select(manager => manager.Api)], history, seed))
        {
            foreach (var host in order)
            {
                await history.ProgressAsync(20, $"{NameOf(host)} is next");
                if (IsLastOld(host))
                    await MeetNewerLeaderAsync(host, history);
                await RestartAsync(host, Programs.Swarmnet, chance);
                if (Old().Length == 1)
                    await StepBackAsync(host, chance);
                if (LacksPods)
                    await RefuseNewFeatureAsync(host);
                if (_managers.Contains(host))
                    await CheckFormatAsync(host);
                Assert.That(await RunningAsync(), Is.EquivalentTo(before.Select(task => task.Pid)), "tasks notice nothing");
                await ReadLogsOnEveryManagerAsync();
            }
            if (LacksPods)
                await HasNewFeatureAsync();
            await history.ProgressAsync(20, "all are upgraded");
            await load.StopAsync();
        }
        Assert.That(await RunningAsync(), Is.EquivalentTo(before.Select(task => task.Pid)), "tasks notice nothing");
        await CheckAsync(history);
    }

    [Test]
    public async Task A_host_of_the_old_version_is_a_worker_of_a_newer_cluster_but_no_manager()
    {
        await using var manager = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "new1" });
        var address = await manager.InitAsync(spec: SlowHeartbeats());
        var tokens = (await manager.Api.ReadAsync("/swarm"))["JoinTokens"]!;
        await using var old = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "old1", Program = _released });
        var refused = await old.JoinWithRetriesAsync((string)tokens["Manager"]!, address);
        Assert.That(refused.ExitCode, Is.Not.Zero);
        Assert.That(refused.Errors, Does.Contain("install the leader's version ("), refused.ToString());
        (await old.JoinWithRetriesAsync((string)tokens["Worker"]!, address)).Succeeded();
        // A join returns before the node has its session.
        await Eventually.Get("two ready nodes", () => manager.Api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().Count(node => (string?)node!["Status"]!["State"] == "ready") == 2);
        await manager.Api.CreateAsync(ServiceSpecs.Web("web", 4));
        var running = await manager.Api.WaitRunningAsync("web", 4);
        Assert.That(running.Select(task => task.NodeId).Distinct().Count(), Is.EqualTo(2));
        var measured = release == ReleasedVersion.First ? 2 : 4; // the first release reports no statistics
        await Eventually.Get($"statistics of {measured} tasks", () => manager.Api.ReadAsync("/swarmnet/v1/usage"),
            usage => usage["Tasks"]!.AsArray().Count(task => (long?)task!["Use"]?["MemoryBytes"] > 0) == measured);
        if (!LacksPods)
            return;

        var pod = PodService(1);
        pod["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.hostname==old1") };
        await manager.Api.CreateAsync(pod);
        await Eventually.Get("a pod that waits for an upgrade", () => manager.Api.GetAsync("/tasks"),
            tasks => tasks.Body.Contains("swarmnet is too old on 1 node", StringComparison.Ordinal));
    }

    private static JsonObject PodService(int replicas)
    {
        var service = ServiceSpecs.Service("pod", replicas, "sleep", "1");
        service["TaskTemplate"]!["Pod"] = JsonNode.Parse(
            """{"Containers":[{"Name":"setup","Kind":"init","ContainerSpec":{"Image":"true"}}]}""");
        return service;
    }

    /// <summary>A host that starts slowly on a busy machine must not be marked down and lose its tasks.</summary>
    private static JsonObject SlowHeartbeats() => new() { ["Dispatcher"] = new JsonObject { ["HeartbeatPeriod"] = 30_000_000_000 } };

    private static string NameOf(DaemonProcess host) => host.Hostname;

    private DaemonProcess[] Old() => [.. _managers.Where(manager => manager.Program == _released)];

    private bool IsLastOld(DaemonProcess host) => Old() is [var last] && last == host;

    private async Task<int[]> RunningAsync() => [.. (await _managers[0].Api.WaitRunningAsync("web", 4)).Select(task => task.Pid)];

    private async Task ReadLogsOnEveryManagerAsync()
    {
        foreach (var manager in _managers)
            await Eventually.Get($"one line of each task at {NameOf(manager)}",
                () => manager.Api.GetAsync("/services/web/logs?stdout=1&stderr=1"),
                answer => answer.Body.Split("listening").Length == 5);
    }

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

    /// <summary>Downgrades the host and upgrades it again. This works while an older manager remains.</summary>
    private async Task StepBackAsync(DaemonProcess host, Random chance)
    {
        await RestartAsync(host, _released, chance);
        await RestartAsync(host, Programs.Swarmnet, chance);
    }

    /// <summary>The cluster's format rises with the last manager, and no earlier.</summary>
    private async Task CheckFormatAsync(DaemonProcess upgraded)
    {
        var expectsNewFormat = Old().Length == 0;
        await Eventually.Get(expectsNewFormat ? "the new format" : "the release's format",
            () => upgraded.Api.ReadAsync("/swarmnet/v1/features"),
            features => JsonNode.DeepEquals(features["ClusterFormat"], features["Format"]) == expectsNewFormat);
    }

    /// <summary>New features are refused, naming the older managers once the others have queried them.</summary>
    private async Task RefuseNewFeatureAsync(DaemonProcess target)
    {
        if (Old() is not { Length: > 0 } old || !_managers.Contains(target))
            return;
        var refused = await Eventually.Get(
            $"a refusal that names {string.Join(" and ", old.Select(NameOf))}", () => UseNewFeatureAsync(target),
            answer => answer.Status == 503 && answer.Message.Contains("older version", StringComparison.Ordinal)
                && old.All(manager => answer.Message.Contains($"{NameOf(manager)} (", StringComparison.Ordinal)));
        Assert.That(refused.Message, Does.Match("^(networks|services with NoNewPrivileges) are not available yet"));
        Assert.That((await target.Api.PostAsync("/services/create", PodService(0))).Message,
            Does.StartWith("init containers and sidecars are not available yet").And.Contain(NameOf(old[0])));
    }

    private async Task HasNewFeatureAsync()
    {
        var clock = System.Diagnostics.Stopwatch.StartNew();
        await Eventually.Get("the new feature", () => UseNewFeatureAsync(_managers[0]), answer => answer.Status == 201);
        await _managers[0].Api.CreateAsync(PodService(0));
        await TestContext.Out.WriteLineAsync($"the level rose within {clock.Elapsed.TotalSeconds:0.0} s");
        foreach (var manager in _managers)
        {
            var names = (await manager.Api.ReadAsync("/networks")).AsArray().Select(network => (string)network!["Name"]!);
            if (release == ReleasedVersion.First)
                Assert.That(names, Is.SupersetOf((string[])["ingress", "my_net"]));
            else
                Assert.That((await manager.Api.GetAsync("/services/confined")).Body, Does.Contain("\"NoNewPrivileges\":true"));
        }
    }

    /// <summary>Creates an object that the released version cannot read.</summary>
    private Task<ApiAnswer> UseNewFeatureAsync(DaemonProcess manager)
    {
        if (release == ReleasedVersion.First)
            return manager.Api.PostAsync("/networks/create", new JsonObject { ["Name"] = "my_net", ["Driver"] = "overlay" });
        var service = ServiceSpecs.Service("confined", 0, "sleep", "1");
        service["TaskTemplate"]!["ContainerSpec"]!["Privileges"] = new JsonObject { ["NoNewPrivileges"] = true };
        return manager.Api.PostAsync("/services/create", service);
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
