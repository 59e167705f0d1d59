using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Services;

/// <summary>
/// Measures the time from service creation to all tasks running on three real engines, against the bare engines.
/// Each bare container runs on the engine that swarmnet chose, because an engine that has just started a container
/// starts the next one faster. The two measurements alternate, so background load affects both.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class StartBenchmark
{
    private const int Hosts = 3;
    private const int Parallel = 10;

    /// <summary>Warm-up: JIT recompilation of hot code takes CPU time from a daemon's first few dozen starts.</summary>
    private static readonly int WarmTasks = BenchmarkSize.Of(30, smoke: 0);

    /// <summary>Frequent polling takes CPU time from the daemons; late polling inflates the measured time.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The kernel tears down namespaces of removed containers in the background.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(1);

    private LabCluster _cluster = null!;
    private ApiSocket[] _engines = [];

    /// <summary>Containers that run permanently on each engine.</summary>
    private int _permanent;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts);
        _engines = [.. Enumerable.Range(1, Hosts).Select(host => new ApiSocket(_cluster.Lab.Socket(host)))];
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        foreach (var engine in _engines)
            engine.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TestCase(1, 11)]
    [TestCase(30, 5)]
    public Task Create_to_running(int replicas, int rounds) => CompareAsync("start", replicas, rounds, null);

    /// <summary>
    /// The bare containers use a user-defined network, for which the engine does more work than for the default one.
    /// The overlay network also exists in advance: one task on each host keeps it set up.
    /// </summary>
    [TestCase(1, 11)]
    [TestCase(30, 5)]
    public async Task With_a_network(int replicas, int rounds)
    {
        var name = $"net{replicas}";
        (await _cluster.Manager.SwarmnetAsync("network", "create", "-d", "overlay", name)).Succeeded();
        foreach (var engine in _engines)
            (await engine.PostAsync("/networks/create", new JsonObject { ["Name"] = Bare(name) })).Succeeded();
        (await _cluster.Manager.SwarmnetAsync(
            "service", "create", "--name", name, "--replicas", $"{Hosts}", "--replicas-max-per-node", "1",
            "--network", name, "busybox:local", "sleep", "36000")).Succeeded();
        _permanent = 1;
        await CompareAsync("network.start", replicas, rounds, name);
        _permanent = 0;
        (await _cluster.Manager.SwarmnetAsync("service", "rm", name)).Succeeded();
        await SettleAsync();
    }

    private async Task CompareAsync(string figures, int replicas, int rounds, string? network)
    {
        (replicas, rounds) = (BenchmarkSize.Of(replicas, Math.Min(replicas, Hosts)), BenchmarkSize.Of(rounds, 1));
        var bare = new List<double>();
        var swarm = new List<double>();
        var warm = WarmTasks / replicas;
        for (var round = 0; round < warm + rounds; round++)
        {
            var (managed, placed) = await SwarmAsync(replicas, round, network);
            var alone = await BareAsync(placed, round, network is null ? "default" : Bare(network));
            if (round < warm)
                continue;
            bare.Add(alone.TotalMilliseconds);
            swarm.Add(managed.TotalMilliseconds);
        }
        Figures.Report($"{figures}.replicas_{replicas}.bare_ms", Figures.Median(bare), "ms");
        Figures.Report($"{figures}.replicas_{replicas}.swarmnet_ms", Figures.Median(swarm), "ms");
        Figures.Report($"{figures}.replicas_{replicas}.ratio", Figures.Median(swarm) / Figures.Median(bare), "");
    }

    /// <returns>the duration, and the number of containers on each engine</returns>
    private async Task<(TimeSpan Took, int[] Placed)> SwarmAsync(int replicas, int round, string? network)
    {
        var name = $"s{replicas}-{round}";
        var service = ServiceSpecs.Service(name, replicas, "busybox:local", "sleep", "36000");
        service["TaskTemplate"]!["ContainerSpec"]!["StopGracePeriod"] = 1; // shutdown is not measured
        service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" }; // the engine's own pull policy
        if (network is not null)
            service["TaskTemplate"]!["Networks"] = new JsonArray(new JsonObject { ["Target"] = network });
        var start = Stopwatch.GetTimestamp();
        await _cluster.Api.CreateAsync(service);
        using var timer = new PeriodicTimer(PollInterval * Math.Sqrt(replicas));
        while ((await _cluster.Api.RunningAsync(name)).Length < replicas)
            await timer.WaitForNextTickAsync();
        var took = Stopwatch.GetElapsedTime(start);
        var placed = await Task.WhenAll(_engines.Select(CountAsync));
        (await _cluster.Api.DeleteAsync($"/services/{name}")).Succeeded();
        await SettleAsync();
        return (took, placed);
    }

    private static string Bare(string network) => $"{network}-bare";

    private async Task SettleAsync()
    {
        await Eventually.Get("no container", async () => (await Task.WhenAll(_engines.Select(CountAsync))).Sum(), left => left == 0);
        using var quiet = new PeriodicTimer(Settle);
        await quiet.WaitForNextTickAsync();
    }

    private async Task<int> CountAsync(ApiSocket engine) =>
        (await engine.ReadAsync("/containers/json?all=true")).AsArray().Count - _permanent;

    /// <summary>Each engine gets its share from ten clients at a time.</summary>
    private async Task<TimeSpan> BareAsync(int[] placed, int round, string network)
    {
        string[][] names = [.. placed.Select(share => Enumerable.Range(0, share).Select(i => $"bare-{round}-{i}").ToArray())];
        var start = Stopwatch.GetTimestamp();
        await EachAsync(names, async (engine, name) =>
        {
            var body = new JsonObject
            {
                ["Image"] = "busybox:local", ["Cmd"] = new JsonArray("sleep", "36000"), ["Entrypoint"] = new JsonArray(),
                ["HostConfig"] = new JsonObject { ["NetworkMode"] = network },
            };
            (await engine.PostAsync($"/containers/create?name={name}", body)).Succeeded();
            (await engine.PostAsync($"/containers/{name}/start", null)).Succeeded();
        });
        var took = Stopwatch.GetElapsedTime(start);
        await EachAsync(names, async (engine, name) =>
            (await engine.DeleteAsync($"/containers/{name}?force=true")).Succeeded());
        await SettleAsync();
        return took;
    }

    private Task EachAsync(string[][] names, Func<ApiSocket, string, Task> act) => Task.WhenAll(_engines.Select((engine, host) =>
        System.Threading.Tasks.Parallel.ForEachAsync(
            names[host],
            new ParallelOptions { MaxDegreeOfParallelism = Parallel },
            async (name, _) => await act(engine, name))));
}
