using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>
/// Measures commits of three managers (three processes, one disk), alternating with three members of etcd. The swarmnet
/// clients propose directly in the leader's process. The etcd clients run in this process and use gRPC without TLS. A
/// client continues only after the leader has applied its commit and a majority has flushed it.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class RaftGroupCommits
{
    private const int Clients = 64;
    private static readonly int Rounds = BenchmarkSize.Of(5, smoke: 1);
    private static readonly TimeSpan Warmup = BenchmarkSize.Seconds(2);

    /// <summary>The JIT compiler takes a sixth of two cores for about ten seconds under a new kind of load.</summary>
    private static readonly TimeSpan LongWarmup = BenchmarkSize.Seconds(10);

    private static readonly TimeSpan Turn = BenchmarkSize.Seconds(3);

    internal static readonly bool WithPeers = Environment.GetEnvironmentVariable("SWARMNET_BENCH_PEERS") != "0";

    [TestCase("raft", 0), TestCase("raft.distant", 20)]
    public async Task Rates_beside_etcd(string figures, int roundTripMs)
    {
        var roundTrip = TimeSpan.FromMilliseconds(roundTripMs);
        await using var group = await RaftGroupHost.StartAsync(daemons: 2, roundTrip);
        await using var etcd = WithPeers && EtcdGroup.IsInstalled ? await EtcdGroup.StartAsync(roundTrip) : null;
        var writers = await RaftGroupWriters.CreateAsync(group, Clients);
        var ours = new List<double>();
        var theirs = new List<double>();
        for (var round = -1; round < Rounds; round++)
        {
            var time = round < 0 ? LongWarmup : Turn;
            var load = await RaftGroupLoad.RunAsync(Clients, time, writers.WriteAsync);
            var other = etcd is null ? null : await RaftGroupLoad.RunAsync(
                Clients, time, client => etcd.PutAsync(client, RaftGroupWriters.CommandBytes));
            Assert.That(group.Leads, "another manager took over: the machine is too busy to measure");
            if (round < 0)
                continue; // all are warm now
            ours.Add(load.PerSecond);
            theirs.Add(other?.PerSecond ?? 0);
            await TestContext.Out.WriteLineAsync($"{load.PerSecond:0} commits/s, etcd {other?.PerSecond:0}");
        }
        Figures.Report($"{figures}.commits_per_s", Figures.Median(ours), "1/s");
        if (etcd is null)
        {
            await Console.Error.WriteLineAsync("etcd is not installed: nothing to compare with");
            return;
        }
        Figures.Report($"{figures}.etcd_commits_per_s", Figures.Median(theirs), "1/s");
        Figures.Report($"{figures}.vs_etcd.ratio", Ratio(ours, theirs), "");
    }

    /// <summary>Compares one client's latency with the minimum: a flush and two round trips.</summary>
    [Test]
    public async Task Latency()
    {
        await using var group = await RaftGroupHost.StartAsync(daemons: 2);
        var writers = await RaftGroupWriters.CreateAsync(group, Clients);
        await RaftGroupLoad.RunAsync(Clients, Warmup, writers.WriteAsync);
        await RaftGroupLoad.RunAsync(1, LongWarmup, writers.WriteAsync);
        var other = group.Manager.Group.Status.Members.First(member => member.Node != group.Self);
        var commits = new List<double>();
        var floors = new List<double>();
        for (var round = 0; round < Rounds; round++)
        {
            var load = await RaftGroupLoad.RunAsync(1, Turn, writers.WriteAsync);
            Assert.That(group.Leads, "another manager took over: the machine is too busy to measure");
            var flush = FlushSpeed.Measure(new PosixDisk(), group.Scratch, TimeProvider.System) / 1000;
            var trip = await RaftGroupPing.MeasureAsync(group, other);
            commits.Add(load.Median);
            floors.Add(flush + (2 * trip));
            await TestContext.Out.WriteLineAsync(
                $"commit {load.Median:0.000} ms, flush {flush:0.000} ms, trip {trip:0.000} ms");
        }
        Figures.Report("raft.commit_p50_ms", Figures.Median(commits), "ms");
        Figures.Report("raft.commit_p50_floor_ms", Figures.Median(floors), "ms");
    }

    private static double Ratio(List<double> ours, List<double> theirs) =>
        Figures.Median(ours.Zip(theirs, (our, their) => our / their));
}
