using System.Globalization;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Benchmarks.TaskAccess;

/// <summary>
/// exec and cp through the follower on host 2 to a task on host 3, in turns with the same command at host 3's engine.
/// All hosts share one machine's processors, so a relayed copy competes with its own relays.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class TaskAccessBenchmark
{
    private const string Engine = "engine";

    private static readonly int Megabytes = BenchmarkSize.Of(1000, smoke: 20);

    private LabCluster _cluster = null!;
    private string _container = null!;

    private IEnumerable<DaemonProcess> Daemons => Enumerable.Range(1, _cluster.Hosts).Select(_cluster.Daemon);

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3);
        await _cluster.PromoteAllAsync();
        await _cluster.MustAsync("service create --name web --constraint node.hostname==host3 --no-resolve-image busybox:local sleep 6000");
        _container = (await _cluster.ContainersAsync(3)).Single();
        Assert.That(GroupReadings.Leader(await _cluster.Api.ReadAsync("/nodes")), Is.EqualTo("host1"));
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    /// <param name="client">swarmnet, or the stock docker client at swarmnet's socket</param>
    [TestCase("swarmnet"), TestCase("docker")]
    public async Task Exec_true(string client)
    {
        var times = new Dictionary<string, List<double>> { [Engine] = [], [client] = [] };
        for (var round = 0; round <= BenchmarkSize.Of(40, smoke: 2); round++)
            foreach (var (way, list) in times)
                list.Add((await RunAsync(way, "exec", TargetOf(way), "true")).Took.TotalMilliseconds);
        var (ours, engine) = (Figures.Median(times[client].Skip(1)), Figures.Median(times[Engine].Skip(1)));
        Figures.Report($"access.{client}.exec_ms", ours, "ms");
        Figures.Report($"access.{client}.exec_engine_ms", engine, "ms");
        Figures.Report($"access.{client}.exec_time_to_engine", ours / engine, "");
    }

    /// <inheritdoc cref="Exec_true"/>
    [TestCase("swarmnet"), TestCase("docker")]
    public async Task Copy_each_way(string client)
    {
        var (source, copy) = (Path.Combine(_cluster.Manager.Scratch, "source"), Path.Combine(_cluster.Manager.Scratch, "copy"));
        (await Programs.RunAsync("sh", "-c", $"head -c {Megabytes}000000 /dev/urandom >{source}")).Succeeded();
        var checksum = Checksum(await Programs.RunAsync("md5sum", source));
        var missed = MissedHeartbeats();
        using var sampling = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var peak = PeakAnonymousKilobytesAsync(sampling);

        var seconds = new List<(string Way, string Direction, double Seconds)>();
        for (var round = 0; round < BenchmarkSize.Of(3, smoke: 1); round++)
        {
            foreach (var way in new[] { Engine, client })
            {
                seconds.Add((way, "upload", (await RunAsync(way, "cp", source, $"{TargetOf(way)}:/data")).Took.TotalSeconds));
                seconds.Add((way, "download", (await RunAsync(way, "cp", $"{TargetOf(way)}:/data", copy)).Took.TotalSeconds));
                Assert.That(Checksum(await RunAsync(Engine, "exec", _container, "sh", "-c", "md5sum /data && rm /data")), Is.EqualTo(checksum));
                Assert.That(Checksum(await Programs.RunAsync("md5sum", copy)), Is.EqualTo(checksum));
                File.Delete(copy);
            }
        }

        foreach (var direction in new[] { "upload", "download" })
        {
            Figures.Report($"access.{client}.{direction}_mb_per_s", Speed(client, direction), "MB/s");
            Figures.Report($"access.{client}.{direction}_engine_mb_per_s", Speed(Engine, direction), "MB/s");
            Figures.Report($"access.{client}.{direction}_speed_to_engine", Speed(client, direction) / Speed(Engine, direction), "");
        }
        sampling.Dispose();
        Figures.Report($"access.{client}.peak_daemon_anonymous_mb", await peak * 1024 / 1e6, "MB");
        Figures.Report($"access.{client}.missed_heartbeats", MissedHeartbeats() - missed, "");

        double Speed(string way, string direction) => Megabytes
            / Figures.Median(seconds.Where(run => run.Way == way && run.Direction == direction).Select(run => run.Seconds));
    }

    private static string Checksum(ProgramResult result) => result.Succeeded().Split(' ')[0];

    private static long Kilobytes(DaemonProcess daemon, string field) => long.Parse(
        File.ReadLines($"/proc/{daemon.Pid}/status").Single(line => line.StartsWith(field, StringComparison.Ordinal))[field.Length..^2],
        CultureInfo.InvariantCulture);

    /// <summary>The resident size would also count up to 60 MB of the binary, which a daemon maps and releases.</summary>
    private async Task<long> PeakAnonymousKilobytesAsync(PeriodicTimer sampling)
    {
        var peak = 0L;
        while (await sampling.WaitForNextTickAsync())
            peak = Math.Max(peak, Daemons.Max(daemon => Kilobytes(daemon, "RssAnon:")));
        return peak;
    }

    private int MissedHeartbeats() => Daemons.Sum(daemon => daemon.ReadLog().Split("missed heartbeats").Length - 1);

    private string TargetOf(string way) => way == "swarmnet" ? "web" : _container;

    private async Task<ProgramResult> RunAsync(string way, params string[] arguments)
    {
        var result = await (way switch
        {
            Engine => Programs.RunAsync("docker", ["-H", $"unix://{_cluster.Lab.Socket(3)}", .. arguments]),
            "docker" => _cluster.Daemon(2).DockerAsync(arguments),
            _ => _cluster.Daemon(2).SwarmnetAsync(arguments),
        });
        result.Succeeded();
        return result;
    }
}
