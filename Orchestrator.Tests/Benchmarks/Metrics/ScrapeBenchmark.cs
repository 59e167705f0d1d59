using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Metrics;

/// <summary>Measures the Prometheus scrape time of a manager with many tasks.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class ScrapeBenchmark
{
    private static readonly int Services = BenchmarkSize.Of(200, smoke: 2);
    private const int Replicas = 50;
    private static readonly int Scrapes = BenchmarkSize.Of(50, smoke: 1);

    [Test]
    public async Task Scrapes_of_a_manager_with_ten_thousand_tasks()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        for (var number = 0; number < Services; number++)
        {
            var service = ServiceSpecs.Service($"service-{number}", Replicas, "sleep", "600");
            service["TaskTemplate"]!["Placement"] = new JsonObject
            {
                ["Constraints"] = new JsonArray("node.labels.none==there"), // the tasks stay pending
            };
            await daemon.Api.CreateAsync(service);
        }
        var waiting = $"\nswarmnet_unplaced_tasks {Services * Replicas}\n";
        await Eventually.Get("all tasks", async () => (await daemon.Api.GetAsync("/metrics")).Body, text => text.Contains(waiting));
        var times = new List<double>();
        for (var scrape = 0; scrape < Scrapes; scrape++)
        {
            var start = Stopwatch.GetTimestamp();
            await daemon.Api.GetAsync("/metrics");
            times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        Figures.Report("metrics.scrape_ms", Figures.Median(times), "ms");
        Figures.Report("metrics.scrape_worst_ms", times.Max(), "ms");
    }
}
