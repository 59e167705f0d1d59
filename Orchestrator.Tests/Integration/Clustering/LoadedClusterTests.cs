using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Clustering;

/// <summary>Updates and scales thirty tasks while their published port is under load on every host.</summary>
[TestFixture(ClientKind.Swarmnet)]
[TestFixture(ClientKind.Docker)]
[Category("Lab"), Category("Quiet"), Category("Long")]
[NonParallelizable]
internal sealed class LoadedClusterTests(ClientKind client)
{
    private const int Replicas = 30;
    private LabCluster _cluster = null!;
    private int _port;
    private int _turn;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(client, 3);
        await _cluster.PromoteAllAsync();
        await _cluster.CreateBusyWebAsync("web", "--publish", "80", "--replicas", $"{Replicas}", "--update-parallelism", "5");
        await _cluster.Api.WaitRunningAsync("web", Replicas);
        _port = (int)(await _cluster.Api.ReadAsync("/services/web"))["Endpoint"]!["Ports"]![0]!["PublishedPort"]!;
        // A host's routes follow the tasks' states with a short delay.
        for (var host = 1; host <= 3; host++)
            await _cluster.Lab.Client.WaitAnswerAsync(_cluster.Lab.Address(host), _port);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task An_update_loses_no_request()
    {
        await using var load = new Load(_cluster.Lab, _port, 1, 2, 3);
        await load.AnsweredMoreAsync(100);
        await BeginUpdateAsync(_cluster.Manager);
        await UpdatedAsync(_cluster.Manager);
        await load.AnsweredMoreAsync(100);
        await load.AssertNoneFailedAsync();
    }

    [Test]
    public async Task Scaling_down_and_draining_a_host_lose_no_request()
    {
        await using var load = new Load(_cluster.Lab, _port, 1, 2, 3);
        await load.AnsweredMoreAsync(100);
        (await _cluster.RunAsync("service", "scale", "-d", "web=20")).Succeeded();
        await Eventually.Get("20 containers", _cluster.AllContainersAsync, left => left.Length == 20);
        await load.AnsweredMoreAsync(100);
        (await _cluster.RunAsync("node", "update", "--availability", "drain", "host2")).Succeeded();
        await Eventually.Get("a host without tasks", () => _cluster.ContainersAsync(2), left => left.IsEmpty);
        await _cluster.Api.WaitRunningAsync("web", 20);
        await load.AnsweredMoreAsync(100);
        await load.AssertNoneFailedAsync();
        (await _cluster.RunAsync("node", "update", "--availability", "active", "host2")).Succeeded();
        (await _cluster.RunAsync("service", "scale", "-d", $"web={Replicas}")).Succeeded();
        await _cluster.Api.WaitRunningAsync("web", Replicas);
    }

    [Test]
    public async Task An_update_continues_after_the_leader_is_killed_and_loses_no_request()
    {
        var killed = await LeaderAsync(_cluster.Manager);
        var other = _cluster.Daemon(killed % 3 + 1);
        await using var load = new Load(_cluster.Lab, _port, 1, 2, 3);
        await load.AnsweredMoreAsync(100);
        await BeginUpdateAsync(other);
        var before = await NewTasksAsync(other, atLeast: 8);
        await _cluster.Daemon(killed).Kill9Async();
        Assert.That(before, Is.LessThan(Replicas), "in the middle of the update");
        await Eventually.Get("another leader", () => LeaderAsync(other), leader => leader != killed);
        await _cluster.Daemon(killed).StartAgainAsync(); // as systemd does
        await UpdatedAsync(other);
        await _cluster.Daemon(killed).WaitReachableAsync(3);
        await load.AnsweredMoreAsync(100);
        await load.AssertNoneFailedAsync();
    }

    private static async Task<int> LeaderAsync(DaemonProcess manager)
    {
        var nodes = await Eventually.Get("a leader", () => manager.Api.ReadAsync("/nodes"), all => GroupReadings.Leader(all) is not null);
        return int.Parse(GroupReadings.Leader(nodes)!["host".Length..], null);
    }

    private async Task BeginUpdateAsync(DaemonProcess manager) => (await manager.RunAsync(
        client, "service", "update", "-d", "--env-add", $"TURN={++_turn}", "web")).Succeeded();

    private async Task UpdatedAsync(DaemonProcess manager)
    {
        await NewTasksAsync(manager, Replicas);
        await Eventually.Get("the end of the update", () => manager.Api.ReadAsync("/services/web"),
            service => (string?)service["UpdateStatus"]!["State"] == "completed");
        await manager.Api.WaitRunningAsync("web", Replicas);
    }

    private Task<int> NewTasksAsync(DaemonProcess manager, int atLeast) => Eventually.Get(
        $"{atLeast} new tasks", async () => (await manager.Api.RunningAsync("web")).Count(task =>
            task.Json["Spec"]!["ContainerSpec"]!["Env"]!.AsArray().Any(value => (string?)value == $"TURN={_turn}")),
        count => count >= atLeast, TimeSpan.FromMinutes(2));

    /// <summary>Two loads at once: new connections, and those that are kept open.</summary>
    private sealed class Load(Lab lab, int port, params int[] hosts) : IAsyncDisposable
    {
        private const int PerSecond = 100;

        private readonly SteadyLoad _new = SteadyLoad.Start(
            lab.Client, hosts.Select(host => lab.At(host, port)), PerSecond);

        private readonly SteadyLoad _kept = SteadyLoad.StartKept(
            lab.Client, hosts.Select(host => lab.At(host, port)), PerSecond, "/nth");

        public Task AnsweredMoreAsync(int count) => Task.WhenAll(_new.AnsweredMoreAsync(count), _kept.AnsweredMoreAsync(count));

        public async Task AssertNoneFailedAsync()
        {
            var (fresh, kept) = (await _new.EndAsync(), await _kept.EndAsync());
            var connections = kept.Answers["1"];
            await TestContext.Out.WriteLineAsync($"{fresh.Count} requests over as many connections, {fresh.Failures.Length} failed; "
                + $"{kept.Count} over {connections}, {kept.Failures.Length} failed");
            ImmutableArray<string> failures = [.. fresh.Failures, .. kept.Failures];
            Assert.That(failures, Is.Empty, string.Join('\n', failures));
            Assert.That(connections, Is.LessThan(kept.Count / 5), "connections were kept");
        }

        public async ValueTask DisposeAsync()
        {
            await _new.DisposeAsync();
            await _kept.DisposeAsync();
        }
    }
}
