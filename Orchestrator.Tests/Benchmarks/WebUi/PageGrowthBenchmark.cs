using System.Diagnostics;
using Microsoft.Playwright;
using Orchestrator.Tests.Integration.WebUi;

namespace Orchestrator.Tests.Benchmarks.WebUi;

/// <summary>Loads pages of the web UI in a cluster of 10 services, and again after it has grown to 1,000. The stack
/// <c>app</c> has five running services, and never changes.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class PageGrowthBenchmark
{
    private static readonly int Runs = BenchmarkSize.Of(5, smoke: 1);
    private static readonly int LargeStack = BenchmarkSize.Of(295, smoke: 6);
    private static readonly int OtherStacks = BenchmarkSize.Of(70, smoke: 1);

    /// <summary>A page has loaded once it shows the selector.</summary>
    private static readonly (string Name, string Path, string Selector)[] Pages =
    [
        ("map", "", ".cell"),
        ("stacks", "stacks", "main a:text-is('app')"),
        ("stack", "stacks/app", ".history"),
        ("large_stack", "stacks/big", ".history"),
        ("services", "services", "main a:text-is('app_s0')"),
        ("service_logs", "services/app_s0/logs", "main :text('last-line')"),
        ("volumes", "volumes", "main :text('No service has used')"),
        ("log_search", "logs?filter=last-line", ".search-status :text('oldest first')"),
        ("audit", "audit", "main table"),
    ];

    [Test]
    public async Task Pages_in_a_small_and_a_large_cluster()
    {
        var root = new Uri($"http://127.0.0.1:{ReservedPort.Next()}/");
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup { MoreArguments = ["--ui-addr", root.Authority] });
        await daemon.InitAsync();
        await DeployAsync("app", services: 5, replicas: 1);
        await DeployAsync("big", services: 5, replicas: 0);
        await using var browser = await PageBrowser.StartAsync();
        var token = (await daemon.SwarmnetAsync("user", "create", "--token", "--role", "admin", "admin")).Succeeded();
        var page = await browser.OpenAsync($"{root}#token={token}");
        await page.Locator(".cell").First.WaitForAsync(); // sign-in reloads the page

        var small = await SweepAsync();
        await DeployAsync("big", LargeStack, replicas: 0);
        for (var n = 0; n < OtherStacks; n++)
            await DeployAsync($"other{n}", services: 10, replicas: 0);
        foreach (var (name, time) in await SweepAsync())
        {
            Figures.Report($"page.{name}.ms", time, "ms");
            Figures.Report($"page.{name}.growth", time / small[name], "ratio");
        }
        await browser.CloseAllAsync();

        async Task<Dictionary<string, double>> SweepAsync()
        {
            await ProcessUsage.SettleAsync(daemon.Pid);
            var medians = new Dictionary<string, double>();
            foreach (var (name, path, selector) in Pages)
                medians[name] = await MedianAsync(() => page.GotoAsync("about:blank"), () => page.GotoAsync(new Uri(root, path).AbsoluteUri), selector);
            medians["deployment_preview"] = await MedianAsync(
                FillFormAsync, () => page.GetByRole(AriaRole.Button, new() { Name = "Preview and deploy" }).ClickAsync(), "[aria-label=Preview] :text('app_s5')");
            return medians;
        }

        async Task FillFormAsync()
        {
            await page.GotoAsync(new Uri(root, "deploy").AbsoluteUri);
            await page.GetByLabel("Stack name").FillAsync("app");
            await page.GetByLabel("Compose file").FillAsync(Compose(services: 6, replicas: 1));
        }

        async Task<double> MedianAsync(Func<Task> prepare, Func<Task> act, string selector)
        {
            List<double> times = [];
            for (var run = 0; run < Runs; run++)
            {
                await prepare();
                var start = Stopwatch.GetTimestamp();
                await act();
                // Playwright's own waits poll at growing intervals, of up to 500 ms.
                await Eventually.Get(selector, () => page.Locator(selector).CountAsync(), count => count > 0);
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }
            return Figures.Median(times);
        }

        async Task DeployAsync(string stack, int services, int replicas)
        {
            var file = $"{daemon.Scratch}/{stack}.yaml";
            await File.WriteAllTextAsync(file, Compose(services, replicas));
            (await daemon.SwarmnetAsync("stack", "deploy", "--detach", "-c", file, stack)).Succeeded();
        }
    }

    private static string Compose(int services, int replicas) => string.Join('\n', Enumerable.Range(0, services)
        .Select(n => $$$"""  s{{{n}}}: {image: sh, command: [-c, "seq 1000; echo last-line; exec sleep 36000"], network_mode: none, deploy: {replicas: {{{replicas}}}}}""")
        .Prepend("services:"));
}
