using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Stacks;

/// <summary>The cost of the same deployment in a large cluster, and after many earlier ones.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class GrowthBenchmark
{
    private const int StackSize = 10;
    private static readonly int Runs = BenchmarkSize.Of(5, smoke: 1);
    private static readonly int Samples = BenchmarkSize.Of(20, smoke: 2);
    private static readonly int LargeStacks = BenchmarkSize.Of(10, smoke: 1);
    private static readonly int LargeStackSize = BenchmarkSize.Of(300, smoke: 20);
    private static readonly int Deployments = BenchmarkSize.Of(1000, smoke: 8);

    /// <summary>Within this time, an idle daemon returns its garbage to the kernel.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(BenchmarkSize.Of(20, smoke: 1));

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

    /// <summary>Through the API, because the Docker client's own start would take longer than the requests.</summary>
    [Test]
    public async Task A_new_stack_in_Swarm_mode()
    {
        await using var lab = await Lab.UpAsync(1);
        await SwarmMode.StartAsync(lab, hosts: 1);
        using var api = new ApiSocket(lab.Socket(1));
        await CreateStoppedAsync(api, "first", 3 * StackSize);
        var small = await CpuPerCallAsync(lab.EnginePid(1), Samples, stack => CreateStoppedAsync(api, $"small{stack}", StackSize));
        await CreateStoppedAsync(api, "other", LargeStacks * LargeStackSize);
        var large = await CpuPerCallAsync(lab.EnginePid(1), Samples, stack => CreateStoppedAsync(api, $"large{stack}", StackSize));
        Figures.Report("growth.swarm.new_stack_ms", small, "ms");
        Figures.Report("growth.swarm.new_stack_beside_many_ms", large, "ms");
    }

    [Test]
    public async Task A_worker_beside_many_services_on_other_networks()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 2);
        var api = cluster.Api;
        foreach (var network in (string[])["own", "other"])
            (await api.PostAsync("/networks/create", new JsonObject { ["Name"] = network, ["Driver"] = "overlay" })).Succeeded();
        var service = ServiceSpecs.Service("own", 1, "busybox:local", "sh", "-c", "trap 'exit 0' TERM; sleep 36000 & wait");
        service["TaskTemplate"]!["Networks"] = new JsonArray(new JsonObject { ["Target"] = "own" });
        service["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.role==worker") };
        service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" };
        await api.CreateAsync(service);
        await api.WaitRunningAsync("own", 1);

        var (worker, version) = (cluster.Daemon(2).Pid, 0);
        await CpuPerCallAsync(worker, Samples / 4, UpdateAsync);
        Figures.Report("growth.worker_update_ms", await CpuPerCallAsync(worker, Samples / 2, UpdateAsync), "ms");
        await CreateStoppedAsync(api, "other", LargeStacks * LargeStackSize, network: "other");
        Figures.Report("growth.worker_update_beside_many_ms", await CpuPerCallAsync(worker, Samples / 2, UpdateAsync), "ms");

        async Task UpdateAsync(int _)
        {
            var old = (await api.RunningAsync("own")).Single().Id;
            (await api.UpdateAsync("own", spec => spec["TaskTemplate"]!["ForceUpdate"] = ++version)).Succeeded();
            await Eventually.Get("the new task", () => api.RunningAsync("own"), tasks => tasks is [var task] && task.Id != old);
        }
    }

    [Test]
    public async Task A_stopped_stack_after_many_deployments()
    {
        await using var daemon = await StartAsync();
        var version = 0;
        await CpuPerCallAsync(daemon.Pid, Samples, RedeployAsync);
        var early = await CpuPerCallAsync(daemon.Pid, Samples, RedeployAsync);
        await ReportMemoryAsync("early", daemon.Pid);
        await CpuPerCallAsync(daemon.Pid, Deployments - 3 * Samples, RedeployAsync);
        var late = await CpuPerCallAsync(daemon.Pid, Samples, RedeployAsync);
        await ReportMemoryAsync("late", daemon.Pid);
        Figures.Report("growth.early_deployment_ms", early, "ms");
        Figures.Report("growth.late_deployment_ms", late, "ms");
        Figures.Report("growth.late_to_early", Ratio(late, early), "ratio");

        Task RedeployAsync(int _) => DeployAsync(daemon, "shop", StackSize,
            $"environment: [VERSION={++version}, {string.Join(", ", Enumerable.Range(1, 80).Select(n => $"SETTING_{n}=some value"))}]");
    }

    /// <summary>The manager's CPU time for a stack of 1,000 services, against one of 100.</summary>
    [TestCase("flat"), TestCase("chain")]
    public async Task A_stack_of_ten_times_the_size(string shape)
    {
        var size = BenchmarkSize.Of(100, smoke: 2);
        var (small, large) = (await MeasureAsync(size, BenchmarkSize.Of(5, smoke: 1)), await MeasureAsync(10 * size, BenchmarkSize.Of(2, smoke: 1)));
        foreach (var (step, cost) in large)
        {
            Figures.Report($"growth.{shape}.large_{step}_ms", cost, "ms");
            Figures.Report($"growth.{shape}.tenfold_{step}", Ratio(cost, small[step]), "ratio");
        }

        async Task<Dictionary<string, double>> MeasureAsync(int services, int stacks)
        {
            await using var daemon = await StartAsync();
            var (path, costs) = (Path.Combine(daemon.Scratch, "compose.yaml"), new Dictionary<string, double>());
            for (var stack = 0; stack < stacks; stack++)
                foreach (var step in (string[])["create", "update", "rollback", "rm"])
                {
                    await File.WriteAllLinesAsync(path, ["services:", .. Enumerable.Range(0, services).Select(n =>
                        $"  s{n}: {{image: sleep, environment: [STEP={step}], deploy: {{replicas: 0}}"
                        + (shape == "chain" && n > 0 ? $", depends_on: [s{n - 1}]}}" : "}"))]);
                    string[] command = step is "rollback" or "rm" ? [step] : ["deploy", "--resolve-image", "never", "-c", path];
                    var cost = await CpuPerCallAsync(daemon.Pid, 1, async _ =>
                    {
                        (await daemon.SwarmnetAsync(["stack", .. command, $"stack{stack}"])).Succeeded();
                        await ProcessUsage.SettleAsync(daemon.Pid);
                    });
                    costs[step] = costs.GetValueOrDefault(step) + (cost / stacks);
                }
            return costs;
        }
    }

    private static async Task ReportMemoryAsync(string age, int pid)
    {
        Figures.Report($"growth.{age}_deployment_mb", ProcessUsage.Megabytes(pid, "Rss"), "MB");
        using var idlePeriod = new PeriodicTimer(IdleTime);
        await idlePeriod.WaitForNextTickAsync();
        Figures.Report($"growth.{age}_idle_mb", ProcessUsage.Megabytes(pid, "Rss"), "MB");
        Figures.Report($"growth.{age}_idle_anonymous_mb", ProcessUsage.Megabytes(pid, "Anonymous"), "MB");
    }

    private static async Task CreateStoppedAsync(ApiSocket api, string prefix, int services, string? network = null)
    {
        for (var index = 0; index < services; index++)
        {
            var service = ServiceSpecs.Service($"{prefix}-{index}", 0, "busybox:local");
            service["EndpointSpec"] = new JsonObject { ["Mode"] = "dnsrr" }; // needs no address
            if (network is not null)
                service["TaskTemplate"]!["Networks"] = new JsonArray(new JsonObject { ["Target"] = network });
            await api.CreateAsync(service);
        }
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
        await CpuPerCallAsync(daemon.Pid, Samples / 4, stack => DeployAsync(daemon, $"warm{stack}", StackSize));
        return await CpuPerCallAsync(daemon.Pid, Samples, stack => DeployAsync(daemon, $"new{stack}", StackSize));
    }

    /// <returns>milliseconds</returns>
    private static async Task<double> CpuPerCallAsync(int pid, int count, Func<int, Task> call)
    {
        var before = ProcessUsage.CpuSeconds(pid);
        for (var index = 0; index < count; index++)
            await call(index);
        return 1000 * (ProcessUsage.CpuSeconds(pid) - before) / count;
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
