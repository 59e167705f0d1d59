using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Services;

/// <summary>
/// Measures thirty tasks on three real engines: a rolling update, ten at a time, and recovery from a lost host.
/// Docker's Swarm mode is measured on the same hosts with the same settings: no pulls, 1 s heartbeats and no restart
/// delay. The loss of a host is then measured again with each side's defaults.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class LifecycleBenchmark
{
    private const int Hosts = 3;
    private const int Parallelism = 10;
    private const string Script = "trap 'exit 0' TERM; sleep 36000 & wait";
    private static readonly int Replicas = BenchmarkSize.Of(30, smoke: 3);
    private static readonly int Rounds = BenchmarkSize.Of(3, smoke: 1);

    private static readonly string[] Heartbeat = ["--dispatcher-heartbeat", "1s"];

    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    [OneTimeSetUp]
    public async Task UpAsync() => _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, Hosts);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Updates_and_lost_hosts()
    {
        (await _cluster.Manager.SwarmnetAsync(["update", .. Heartbeat])).Succeeded();
        Figures.Report("lifecycle.floor.update_s", await BareUpdateAsync(), "s");
        await MeasureAsync("lifecycle", _cluster.Api);
        await MeasureDefaultsAsync("lifecycle", _cluster.Api);
        await SwarmMode.StartAsync(Lab, Hosts, Heartbeat);
        using var engine = new ApiSocket(Lab.Socket(1));
        await MeasureAsync("lifecycle.swarm", engine);
        await Lab.DockerAsync(1, "swarm", "update", "--dispatcher-heartbeat", "5s"); // Its default; ours is 1 s.
        await MeasureDefaultsAsync("lifecycle.swarm", engine);
    }

    private async Task MeasureAsync(string figures, ApiSocket api)
    {
        await api.CreateAsync(Service());
        await api.WaitRunningAsync("web", Replicas);
        var updates = new List<double>();
        for (var round = 1; round <= Rounds; round++)
        {
            var turn = $"TURN={round}";
            var start = Stopwatch.GetTimestamp();
            (await api.UpdateAsync("web", spec => Container(spec)["Env"] = new JsonArray(turn))).Succeeded();
            await UntilAsync(api, task => (string?)Container(task.Json["Spec"]!, isTask: true)["Env"]?[0] == turn);
            updates.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
        }
        Figures.Report($"{figures}.update_s", Figures.Median(updates), "s");
        await RemoveAsync(api);
        var losses = new List<double>();
        for (var round = 1; round <= Rounds; round++)
            losses.Add(await LoseHostAsync(api, Service()));
        Figures.Report($"{figures}.host_lost_s", Figures.Median(losses), "s");
    }

    private async Task MeasureDefaultsAsync(string figures, ApiSocket api)
    {
        var service = Service();
        service["TaskTemplate"]!.AsObject().Remove("RestartPolicy");
        Figures.Report($"{figures}.defaults.host_lost_s", await LoseHostAsync(api, service), "s");
    }

    /// <summary>
    /// The floor: ten clients replace the same containers on the bare engines. Each creates the new container while the old
    /// one stops, and then starts it.
    /// </summary>
    private async Task<double> BareUpdateAsync()
    {
        ApiSocket[] engines = [.. Enumerable.Range(1, Hosts).Select(host => new ApiSocket(Lab.Socket(host)))];
        var seconds = new List<double>();
        for (var round = 0; round <= Rounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            await EachSlotAsync(async (engine, slot) =>
            {
                var stop = round == 0 ? null : engine.PostAsync($"/containers/bare-{slot}-{round - 1}/stop", null);
                (await engine.PostAsync($"/containers/create?name=bare-{slot}-{round}", new JsonObject
                {
                    ["Image"] = "busybox:local", ["Cmd"] = new JsonArray("sh", "-c", Script),
                })).Succeeded();
                if (stop is not null)
                    (await stop).Succeeded();
                (await engine.PostAsync($"/containers/bare-{slot}-{round}/start", null)).Succeeded();
            });
            seconds.Add(Stopwatch.GetElapsedTime(start).TotalSeconds);
        }
        for (var round = 0; round <= Rounds; round++)
            await EachSlotAsync(async (engine, slot) =>
                (await engine.DeleteAsync($"/containers/bare-{slot}-{round}?force=true")).Succeeded());
        Array.ForEach(engines, engine => engine.Dispose());
        return Figures.Median(seconds.Skip(1));

        Task EachSlotAsync(Func<ApiSocket, int, Task> act) => Parallel.ForAsync(
            0, Replicas, new ParallelOptions { MaxDegreeOfParallelism = Parallelism },
            async (slot, _) => await act(engines[slot % Hosts], slot));
    }

    /// <summary>Creates a new service each time, so the lost host always has a third of the tasks.</summary>
    /// <returns>seconds until all tasks run on the other hosts</returns>
    private async Task<double> LoseHostAsync(ApiSocket api, JsonObject service)
    {
        await Eventually.Get("ready nodes", () => api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().All(node => (string?)node!["Status"]!["State"] == "ready"));
        await api.CreateAsync(service);
        await api.WaitRunningAsync("web", Replicas);
        var lost = (string)(await api.ReadAsync("/nodes")).AsArray()
            .Single(node => (string?)node!["Description"]!["Hostname"] == $"host{Hosts}")!["ID"]!;
        Assert.That((await api.RunningAsync("web")).Count(task => task.NodeId == lost), Is.EqualTo(Replicas / Hosts));
        var cut = Stopwatch.GetTimestamp();
        await Lab.Cut(Hosts);
        await UntilAsync(api, task => task.NodeId != lost);
        var seconds = Stopwatch.GetElapsedTime(cut).TotalSeconds;
        await Lab.Heal(Hosts);
        await RemoveAsync(api);
        return seconds;
    }

    private async Task RemoveAsync(ApiSocket api)
    {
        (await api.DeleteAsync("/services/web")).Succeeded();
        await Eventually.Get("no container", _cluster.AllContainersAsync, ids => ids.IsEmpty);
    }

    private static async Task UntilAsync(ApiSocket api, Func<TaskReading, bool> counts) => await Eventually.Get(
        $"{Replicas} tasks", () => api.RunningAsync("web"), tasks => tasks.Count(counts) >= Replicas);

    private static JsonNode Container(JsonNode spec, bool isTask = false) =>
        (isTask ? spec : spec["TaskTemplate"]!)["ContainerSpec"]!;

    /// <summary>The task exits on SIGTERM. Otherwise the benchmark would measure the stop grace period.</summary>
    private static JsonObject Service()
    {
        var service = ServiceSpecs.Service("web", Replicas, "busybox:local", "sh", "-c", Script);
        service["UpdateConfig"] = new JsonObject { ["Parallelism"] = Parallelism, ["Order"] = "stop-first", ["FailureAction"] = "pause" };
        service["TaskTemplate"]!["RestartPolicy"] = new JsonObject { ["Condition"] = "any", ["Delay"] = 0 };
        service["Labels"] = new JsonObject { ["swarmnet.pull"] = "missing" };
        return service;
    }
}
