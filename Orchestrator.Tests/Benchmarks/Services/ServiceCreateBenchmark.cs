using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Services;

/// <summary>Measures service creation over a real daemon's API. Each is on disk before the response.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class ServiceCreateBenchmark
{
    private const int Clients = 8;
    private static readonly int Warmup = BenchmarkSize.Of(100, smoke: 1);
    private static readonly int Rounds = BenchmarkSize.Of(3, smoke: 1);
    private static readonly int Creates = BenchmarkSize.Of(300, smoke: 3);
    private static readonly int CreatesWithTask = BenchmarkSize.Of(100, smoke: 3);

    [Test]
    public async Task Creates_of_eight_clients()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var rates = new List<double>();
        var times = new List<double>();
        await CreateAsync(daemon, "warm", Warmup, replicas: 0);
        for (var round = 0; round < Rounds; round++)
        {
            var seconds = await TimedAsync(daemon, $"a{round}", Creates, replicas: 0, times);
            rates.Add(Clients * Creates / seconds);
        }
        Figures.Report("api.service_creates_per_s", Figures.Median(rates), "1/s");
        Figures.Report("api.service_create_p50_ms", Figures.Median(times), "ms");
        await DrainAsync(daemon); // tasks are created and evaluated by the scheduler, but not started
        var busy = await TimedAsync(daemon, "b", CreatesWithTask, replicas: 1, times);
        Figures.Report("api.service_creates_replicas_1_per_s", Clients * CreatesWithTask / busy, "1/s");
        Assert.That((await daemon.Api.ReadAsync("/services")).AsArray(),
            Has.Count.EqualTo(Clients * (Warmup + (Rounds * Creates) + CreatesWithTask)));
    }

    private static async Task<double> TimedAsync(DaemonProcess daemon, string name, int each, int replicas, List<double> times)
    {
        var start = Stopwatch.GetTimestamp();
        var measured = await CreateAsync(daemon, name, each, replicas);
        var seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        times.AddRange(measured);
        return seconds;
    }

    private static async Task<double[]> CreateAsync(DaemonProcess daemon, string name, int each, int replicas) =>
    [
        .. (await Task.WhenAll(Enumerable.Range(0, Clients).Select(client =>
            ClientAsync(daemon.Socket, $"{name}-{client}", each, replicas)))).SelectMany(times => times),
    ];

    /// <summary>Sends sequential requests over a dedicated connection.</summary>
    private static async Task<double[]> ClientAsync(string socket, string name, int count, int replicas)
    {
        using var api = new ApiSocket(socket);
        var times = new double[count];
        for (var i = 0; i < count; i++)
        {
            var service = ServiceSpecs.Service($"{name}-{i}", replicas, "sleep", "600");
            var start = Stopwatch.GetTimestamp();
            await api.CreateAsync(service);
            times[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }
        return times;
    }

    private static async Task DrainAsync(DaemonProcess daemon)
    {
        var node = (await daemon.Api.ReadAsync("/nodes"))[0]!;
        var spec = node["Spec"]!.DeepClone();
        spec["Availability"] = "drain";
        (await daemon.Api.PostAsync(
            $"/nodes/{node["ID"]}/update?version={(long)node["Version"]!["Index"]!}", (JsonObject)spec)).Succeeded();
    }
}
