using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// Measures a cluster with default settings: the leader's CPU use under light load, its rate of status updates, and
/// whether any node loses its session during the update of a large service.
/// </summary>
/// <remarks>
/// <c>SWARMNET_FLEET_TASKS</c> and <c>SWARMNET_FLEET_NODES</c> name a smaller size. <see cref="Fleet.Baseline"/> runs second.
/// </remarks>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class FleetSteadyBenchmark
{
    private const int TasksOfEach = 1000;

    /// <summary>Equals one status update per task every 5 min, at 50,000 tasks.</summary>
    private const int QuietUpdatesPerSecond = 170;

    /// <summary>More than the managers can write, so reports accumulate on the nodes.</summary>
    private const int MaxUpdatesPerSecond = 20_000;

    private static readonly TimeSpan Settle = BenchmarkSize.Seconds(5);
    private static readonly TimeSpan Turn = BenchmarkSize.Seconds(20);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    [Test]
    public async Task Steady_load_status_updates_and_a_rolling_update()
    {
        var ours = new FleetFigures("fleet");
        await RunAsync(program: null, ours);
        if (Fleet.Baseline is { } program)
            await RunAsync(program, new FleetFigures("fleet.baseline", ours));
    }

    private static async Task RunAsync(string? program, FleetFigures figures)
    {
        var tasks = Math.Min(Fleet.Setting("SWARMNET_FLEET_TASKS", 50_000), 50_000);
        var nodes = Math.Min(Fleet.Setting("SWARMNET_FLEET_NODES", 1000), 1000);
        using var limit = new CancellationTokenSource(Limit);
        await using var fleet = await Fleet.StartAsync(nodes, limit.Token, program);
        await fleet.WhileAllListenAsync(MeasureAsync(fleet, tasks, figures, limit.Token));
    }

    private static async Task MeasureAsync(Fleet fleet, int tasks, FleetFigures figures, CancellationToken ct)
    {
        var updated = await FillAsync(fleet, tasks, ct);
        Fleet.Say($"{tasks} tasks run");

        await SendUpdatesAsync(fleet, QuietUpdatesPerSecond, Settle, ct);
        var (before, samples) = (fleet.LeaderTime(), fleet.Nodes.Agents.Sum(agent => agent.Samples));
        var (seconds, _) = await SendUpdatesAsync(fleet, QuietUpdatesPerSecond, Turn, ct);
        var share = (fleet.LeaderTime() - before).TotalSeconds / seconds;
        figures.Report("steady_leader_percent", 100 * share, "%");
        Fleet.Say($"{(fleet.Nodes.Agents.Sum(agent => agent.Samples) - samples) / seconds:F0} task samples per second");

        await SendUpdatesAsync(fleet, MaxUpdatesPerSecond, Settle, ct);
        var news = await SendUpdatesAsync(fleet, MaxUpdatesPerSecond, Turn, ct);
        figures.Report("status_updates_per_s", news.Confirmed / news.Seconds, "1/s");

        var start = Stopwatch.GetTimestamp();
        (await fleet.Leader.Api.UpdateAsync(updated, spec =>
            spec["TaskTemplate"]!["ContainerSpec"]!["Env"] = new JsonArray("LOG_LEVEL=debug"))).Succeeded();
        await Eventually.Get("the end of the update", () => fleet.Leader.Api.ReadAsync($"/services/{updated}"),
            service => (string?)service["UpdateStatus"]?["State"] == "completed", Limit);
        figures.Report($"update_s.{tasks / 5}_tasks", Stopwatch.GetElapsedTime(start).TotalSeconds, "s");
        Assert.That(await fleet.RunningAsync(), Is.EqualTo(tasks), "running tasks after the update");
    }

    /// <summary>Returns when all tasks run.</summary>
    /// <returns>the ID of a service with a fifth of the tasks</returns>
    private static async Task<string> FillAsync(Fleet fleet, int tasks, CancellationToken ct)
    {
        var large = Fleet.Service("large", tasks / 5);
        large["UpdateConfig"] = new JsonObject { ["Parallelism"] = 500, ["Order"] = "stop-first", ["Monitor"] = 1_000_000_000 };
        var id = await fleet.Leader.Api.CreateAsync(large);
        for (var rest = tasks - (tasks / 5); rest > 0; rest -= TasksOfEach)
            await fleet.Leader.Api.CreateAsync(Fleet.Service($"service-{rest}", Math.Min(TasksOfEach, rest)));
        await fleet.RunAsync(tasks, ct);
        return id;
    }

    /// <summary>Sends task status updates from all nodes, round-robin.</summary>
    /// <returns>statuses that were confirmed, and the time</returns>
    private static async Task<(double Seconds, long Confirmed)> SendUpdatesAsync(
        Fleet fleet, int perSecond, TimeSpan time, CancellationToken ct)
    {
        var (start, before, sent) = (Stopwatch.GetTimestamp(), fleet.Nodes.Confirmed, 0L);
        using var tick = new PeriodicTimer(Tick);
        while (Stopwatch.GetElapsedTime(start) is var elapsed && elapsed < time)
        {
            for (; sent < elapsed.TotalSeconds * perSecond; sent++)
                fleet.Nodes.Agents[(int)(sent % fleet.Nodes.Agents.Count)].ReportNewStatus($"news {sent}");
            await tick.WaitForNextTickAsync(ct);
        }
        return (Stopwatch.GetElapsedTime(start).TotalSeconds, fleet.Nodes.Confirmed - before);
    }
}
