namespace Orchestrator.Tests.Benchmarks.Stacks;

/// <summary>A manager's CPU time for the same deployment in a large cluster, and after many earlier ones. No task runs.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class GrowthBenchmark
{
    private const int StackSize = 10;
    private static readonly int Runs = BenchmarkSize.Of(5, smoke: 1);
    private static readonly int Samples = BenchmarkSize.Of(20, smoke: 2);
    private static readonly int LargeStacks = BenchmarkSize.Of(10, smoke: 1);
    private static readonly int LargeStackSize = BenchmarkSize.Of(300, smoke: 20);
    private static readonly int Deployments = BenchmarkSize.Of(1000, smoke: 8);

    [Test]
    public async Task A_new_stack_beside_many_services()
    {
        List<double> control = [], grown = [];
        for (var run = 0; run < Runs; run++)
        {
            control.Add(await MeasureNewStacksAsync(largeStacks: 0));
            grown.Add(await MeasureNewStacksAsync(LargeStacks));
        }
        Figures.Report("growth.new_stack_control_ms", Figures.Median(control), "ms");
        Figures.Report("growth.new_stack_beside_many_ms", Figures.Median(grown), "ms");
        Figures.Report("growth.new_stack_to_control", Figures.Median(grown.Zip(control, Ratio)), "ratio");
    }

    [Test]
    public async Task A_stopped_stack_after_many_deployments()
    {
        await using var daemon = await StartAsync();
        var version = 0;
        await CpuPerCallAsync(daemon, Samples, RedeployAsync);
        var early = await CpuPerCallAsync(daemon, Samples, RedeployAsync);
        Figures.Report("growth.early_deployment_mb", ProcessUsage.Megabytes(daemon.Pid, "Rss"), "MB");
        await CpuPerCallAsync(daemon, Deployments - 3 * Samples, RedeployAsync);
        var late = await CpuPerCallAsync(daemon, Samples, RedeployAsync);
        Figures.Report("growth.late_deployment_mb", ProcessUsage.Megabytes(daemon.Pid, "Rss"), "MB");
        Figures.Report("growth.early_deployment_ms", early, "ms");
        Figures.Report("growth.late_deployment_ms", late, "ms");
        Figures.Report("growth.late_to_early", Ratio(late, early), "ratio");

        Task RedeployAsync(int _) => DeployAsync(daemon, "shop", StackSize,
            $"environment: [VERSION={++version}, {string.Join(", ", Enumerable.Range(1, 80).Select(n => $"SETTING_{n}=some value"))}]");
    }

    /// <summary>The kernel counts in steps of 10 ms, which a smoke run may not reach.</summary>
    private static double Ratio(double value, double baseline) => value / Math.Max(baseline, 1);

    private static async Task<DaemonProcess> StartAsync()
    {
        var daemon = await DaemonProcess.StartAsync(new DaemonSetup());
        await daemon.InitAsync();
        return daemon;
    }

    private static async Task<double> MeasureNewStacksAsync(int largeStacks)
    {
        await using var daemon = await StartAsync();
        await DeployAsync(daemon, "first", 3 * StackSize);
        for (var stack = 0; stack < largeStacks; stack++)
            await DeployAsync(daemon, $"other{stack}", LargeStackSize);
        await CpuPerCallAsync(daemon, Samples / 4, stack => DeployAsync(daemon, $"warm{stack}", StackSize));
        return await CpuPerCallAsync(daemon, Samples, stack => DeployAsync(daemon, $"new{stack}", StackSize));
    }

    /// <returns>milliseconds</returns>
    private static async Task<double> CpuPerCallAsync(DaemonProcess daemon, int count, Func<int, Task> call)
    {
        var before = ProcessUsage.CpuSeconds(daemon.Pid);
        for (var index = 0; index < count; index++)
            await call(index);
        return 1000 * (ProcessUsage.CpuSeconds(daemon.Pid) - before) / count;
    }

    private static async Task DeployAsync(DaemonProcess daemon, string stack, int services, string settings = "")
    {
        var path = Path.Combine(daemon.Scratch, "compose.yaml");
        var numbers = Enumerable.Range(1, services).ToList();
        await File.WriteAllLinesAsync(path,
        [
            "services:",
            .. numbers.Select(n => $"  s{n}: {{image: sleep, deploy: {{replicas: 0}}, volumes: [{(n % 5 == 0 ? $"v{n}:/mnt" : "")}], {settings}}}"),
            "volumes:", .. numbers.Where(n => n % 5 == 0).Select(n => $"  v{n}:"),
        ]);
        (await daemon.SwarmnetAsync("stack", "deploy", "-d", "--resolve-image", "never", "-c", path, stack)).Succeeded();
    }
}
