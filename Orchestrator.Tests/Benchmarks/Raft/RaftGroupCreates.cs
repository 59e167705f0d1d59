namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>
/// Service creations over HTTP against puts to etcd over gRPC. The clients of both run in this process. The order
/// alternates, and each turn has a new cluster, so that no background work of one side slows the other.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class RaftGroupCreates
{
    private const int Clients = 64;
    private static readonly int Rounds = BenchmarkSize.Of(5, smoke: 1);
    private static readonly TimeSpan Warmup = BenchmarkSize.Seconds(3);
    private static readonly TimeSpan Duration = BenchmarkSize.Seconds(5);

    [Test]
    public async Task Creates_of_many_clients()
    {
        var withEtcd = RaftGroupCommits.WithPeers && EtcdGroup.IsInstalled;
        List<Turn> creates = [], puts = [], baseline = [];
        for (var round = 0; round < Rounds; round++)
        {
            if (withEtcd && round % 2 == 1)
                puts.Add(await PutAsync());
            if (ThreeManagers.Baseline is not null && round % 2 == 1)
                baseline.Add(await CreateAsync(ThreeManagers.Baseline));
            creates.Add(await CreateAsync(program: null));
            if (ThreeManagers.Baseline is not null && round % 2 == 0)
                baseline.Add(await CreateAsync(ThreeManagers.Baseline));
            if (withEtcd && round % 2 == 0)
                puts.Add(await PutAsync());
        }
        Report("raft.api_creates", creates);
        if (baseline.Count > 0)
        {
            Report("raft.baseline_creates", baseline);
            ReportWithRange("raft.api_vs_baseline.ratio", [.. creates.Zip(baseline, (ours, other) => ours.Rate / other.Rate)], "");
        }
        if (!withEtcd)
            return;
        Report("raft.etcd_puts", puts);
        ReportWithRange("raft.api_vs_etcd.ratio", [.. creates.Zip(puts, (ours, etcd) => ours.Rate / etcd.Rate)], "");
    }

    private static async Task<Turn> CreateAsync(string? program)
    {
        await using var managers = new ThreeManagers(program);
        await managers.StartAsync();
        var leader = await managers.LeaderAsync();
        var apis = Enumerable.Range(0, Clients).Select(_ => new ApiSocket(leader.Socket)).ToArray();
        var counts = new int[Clients];
        var turn = await MeasureAsync(
            [.. managers.All.Select(manager => manager.Pid)],
            client => apis[client].CreateAsync(ServiceSpecs.Service($"c{client}-{counts[client]++}", 0, "busybox")));
        foreach (var api in apis)
            api.Dispose();
        return turn;
    }

    private static async Task<Turn> PutAsync()
    {
        await using var etcd = await EtcdGroup.StartAsync();
        return await MeasureAsync([.. etcd.Pids], client => etcd.PutAsync(client, RaftGroupWriters.CommandBytes));
    }

    private static async Task<Turn> MeasureAsync(int[] servers, Func<int, Task> call)
    {
        await RaftGroupLoad.RunAsync(Clients, Warmup, call);
        var serversBefore = servers.Sum(ProcessUsage.CpuSeconds);
        var clientsBefore = Environment.CpuUsage.TotalTime;
        var load = await RaftGroupLoad.RunAsync(Clients, Duration, call);
        var calls = Math.Max(1, load.Milliseconds.Length);
        return new Turn(
            load.PerSecond,
            (servers.Sum(ProcessUsage.CpuSeconds) - serversBefore) * 1e6 / calls,
            (Environment.CpuUsage.TotalTime - clientsBefore).TotalMicroseconds / calls);
    }

    private static void Report(string name, List<Turn> turns)
    {
        ReportWithRange($"{name}_per_s", [.. turns.Select(turn => turn.Rate)], "1/s");
        Figures.Report($"{name}.server_cpu_us", Figures.Median(turns.Select(turn => turn.ServerCpu)), "us");
        Figures.Report($"{name}.client_cpu_us", Figures.Median(turns.Select(turn => turn.ClientCpu)), "us");
    }

    private static void ReportWithRange(string figure, double[] values, string unit)
    {
        Figures.Report(figure, Figures.Median(values), unit);
        Figures.Report($"{figure}.min", values.Min(), unit);
        Figures.Report($"{figure}.max", values.Max(), unit);
    }

    /// <summary>Calls per second, and microseconds of CPU time per call.</summary>
    private sealed record Turn(double Rate, double ServerCpu, double ClientCpu);
}
