using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>The command line against the real API, with a fixed snapshot.</summary>
public sealed class UsagePlacementEndpointTests
{
    [TestCase("cpu=2, network=0", 2, 1, 0)]
    [TestCase("memory=0.01,cpu=100", 100, 0.01, 1)]
    public void Omitted_resources_have_the_weight_one(string text, double cpu, double memory, double network) =>
        Assert.That(UsageOptions.ParseWeights(text), Is.EqualTo(new ParsedValue<ResourceWeights>(new(cpu, memory, network))));

    [Test]
    public void Invalid_weights_are_refused(
        [Values("", "cpu", "cpu=", "cpu=1,", "disk=1", "cpu=1,cpu=2", "cpu=-1", "cpu=NaN", "cpu=Infinity", "cpu=101", "cpu=1=2",
            "cpu=0.001", "cpu=0,memory=0,network=0")] string text) =>
        Assert.That(UsageOptions.ParseWeights(text).Expected, Is.Not.Null);

    [Test]
    public void Any_text_gives_usable_weights()
    {
        string[] parts = ["cpu=", "memory=", "network=", ",", "=", "0", "1", ".", "9", "e", "-", " ", "NaN", "\0", "∞"];
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var text = string.Concat(random.GetItems(parts, random.Next(8)));
            var weights = UsageOptions.ParseWeights(text).Value;
            Assert.That(weights.Cpu + weights.Memory + weights.Network, Is.InRange(0.01, 300), text);
            Assert.That(UsageOptions.ParseNodeWeight(text).Value, Is.InRange(0.01, 100), text);
        }
    }

    [Test]
    public async Task Explanations_plans_and_rebalancing_show_the_loads()
    {
        await using var host = await ApiHost.StartManagerAsync();
        var source = new FixedUsage();
        host.Context.Manager = host.Context.Manager! with { Usage = source };
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", "worker2")));
        var web = await host.CreateServiceAsync("web");
        await RunAsync(host, "explain service web");
        Assert.That(source.Reads, Is.Zero, "other strategies do not ask the leader");

        Assert.That((await RunAsync(host, "node update --label-add swarmnet.weight=0 worker2")).Error,
            Does.Contain("label swarmnet.weight: invalid value '0': expected a number from 0.01 to 100"));
        Assert.That((await RunAsync(host, "update --usage-weights disk=1")).ExitCode, Is.EqualTo(2));
        Assert.That((await RunAsync(host, "update --strategy usage --usage-weights memory=0.5")).ExitCode, Is.Zero);
        source.Snapshot = UsageReports.Exact(TimeProvider.System.GetUtcNow(),
        [
            (FakeNode.Id, new UsageReport { Host = new(1.5, 1 << 30, 0, 0) }),
            (new NodeId("node2"), new UsageReport { Host = new(0.2, 2L << 30, 25e6, 0) }),
        ]) with { Averages = new Dictionary<ServiceId, UsageRates> { [web.Id] = new(0.5, 64 << 20, 2048, 0) } };
        Assert.That((await RunAsync(host, "explain service web")).Out, Is.EqualTo("""
            Service web: no pending tasks; an additional task: would go to worker2

            2 of 2 nodes fit, best first; strategy usage, lowest load wins
            A task usually uses 0.5 CPUs, 64MiB of memory and 2KiB/s of network
            NODE       LOAD WITH TASK   CPU       MEMORY    NETWORK   TASKS
            worker2    41.3 %           10 %      50 %      20 %      0
            manager1   103.1 %          75 %      25 %      0 %       0

            """));
        Assert.That((await RunAsync(host, "service create --dry-run --no-resolve-image app")).Out,
            Does.Match("NEW TASKS\nworker2 +1\n").And.Contain("has no samples yet"));
        Assert.That((await RunAsync(host, "rebalance")).Error, Does.Contain("Still hot: manager1 (76.3 %)"));
    }

    private static Task<CliOutcome> RunAsync(ApiHost host, string line) =>
        CliRun.RunAsync(["-H", host.Address.Replace("http://", "tcp://", StringComparison.Ordinal), .. line.Split(' ')]);

    private sealed class FixedUsage : IUsageSource
    {
        public UsageSnapshot Snapshot { get; set; } = UsageSnapshot.Empty;

        public int Reads { get; private set; }

        public Task<UsageSnapshot> ReadAsync(CancellationToken ct)
        {
            Reads++;
            return Task.FromResult(Snapshot);
        }
    }
}
