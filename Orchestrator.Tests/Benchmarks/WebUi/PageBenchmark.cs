using System.Diagnostics;
using Microsoft.Playwright;
using Orchestrator.Tests.Benchmarks.Sessions;
using Orchestrator.Tests.Integration.WebUi;

namespace Orchestrator.Tests.Benchmarks.WebUi;

/// <summary>Measures how fast the web UI loads for a large cluster, and how fast it shows a change.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class PageBenchmark
{
    private static readonly int Nodes = BenchmarkSize.Of(100, smoke: 5);
    private static readonly int Services = BenchmarkSize.Of(200, smoke: 3);
    private const int Replicas = 50;
    private static readonly int Runs = BenchmarkSize.Of(9, smoke: 1);

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    [Test]
    public async Task The_page_with_ten_thousand_tasks()
    {
        using var limit = new CancellationTokenSource(Limit);
        await using var fleet = await Fleet.StartAsync(Nodes, limit.Token);
        await fleet.WhileAllListenAsync(MeasureAsync(fleet, limit.Token));
    }

    private static async Task MeasureAsync(Fleet fleet, CancellationToken ct)
    {
        for (var number = 0; number < Services; number++)
            await fleet.Leader.Api.CreateAsync(Fleet.Service($"service-{number}", Replicas));
        await fleet.RunAsync(Services * Replicas, ct);

        await using var browser = await PageBrowser.StartAsync();
        var page = await browser.OpenAsync(fleet.Leader);
        await page.Locator(".cell").First.WaitForAsync(); // sign-in reloads the page, and is not part of the figure
        var first = new List<double>();
        for (var run = 0; run < Runs; run++)
        {
            await page.ReloadAsync();
            await page.Locator(".cell").Nth(Replicas).WaitForAsync();
            first.Add(await page.EvaluateAsync<double>("performance.now()"));
        }
        Figures.Report("page.first_tasks_ms", Figures.Median(first), "ms");

        await page.GotoAsync(new Uri(new Uri(page.Url), "services").AbsoluteUri);
        await page.GetByRole(AriaRole.Link, new() { Name = "service-0", Exact = true }).WaitForAsync();
        var changes = new List<double>();
        for (var run = 0; run < Runs; run++)
        {
            var start = Stopwatch.GetTimestamp();
            await fleet.Leader.Api.CreateAsync(Fleet.Service($"another-{run}", replicas: 1));
            await page.GetByRole(AriaRole.Link, new() { Name = $"another-{run}", Exact = true }).WaitForAsync();
            changes.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        Figures.Report("page.change_ms", Figures.Median(changes), "ms");
        await browser.CloseAllAsync();
    }
}
