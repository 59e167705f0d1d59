using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// A cluster with the settings of a new one: what its leader does while little happens, how many changed statuses it writes,
/// and whether any node loses its session while a large service is replaced.
/// </summary>
/// <remarks>
/// <c>SWARMNET_FLEET_TASKS</c> and <c>SWARMNET_FLEET_NODES</c> name a smaller size. <see cref="Fleet.Baseline"/> runs second.
/// </remarks>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class FleetSteadyBenchmark
{
    private const int TasksOfEach = 1000;

    /// <summary>As if each of 50,000 tasks had something to say every 5 min.</summary>
    private const int QuietNewsPerSecond = 170;

    /// <summary>More than are written: reports gather at the nodes.</summary>
    private const int MostNewsPerSecond = 20_000;

    private static readonly TimeSpan Settle = BenchmarkSize.Seconds(5);
    private static readonly TimeSpan Turn = BenchmarkSize.Seconds(20);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    [Test]
    public async Task Steady_load_news_and_an_update()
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

        await TellAsync(fleet, QuietNewsPerSecond, Settle, ct);
        var (before, samples) = (fleet.LeaderTime(), fleet.Nodes.Agents.Sum(agent => agent.Samples));
        var (seconds, _) = await TellAsync(fleet, QuietNewsPerSecond, Turn, ct);
        var share = (fleet.LeaderTime() - before).TotalSeconds / seconds;
        figures.Report("steady_leader_percent", 100 * share, "%");
        Fleet.Say($"{(fleet.Nodes.Agents.Sum(agent => agent.Samples) - samples) / seconds:F0} task samples per second");

        await TellAsync(fleet, MostNewsPerSecond, Settle, ct);
        var news = await TellAsync(fleet, MostNewsPerSecond, Turn, ct);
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
    /// <returns>a service with the fifth part of them</returns>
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

    /// <summary>All nodes in turn have news of their tasks.</summary>
    /// <returns>statuses that were confirmed, and the time</returns>
    private static async Task<(double Seconds, long Confirmed)> TellAsync(
        Fleet fleet, int perSecond, TimeSpan time, CancellationToken ct)
    {
        var (start, before, told) = (Stopwatch.GetTimestamp(), fleet.Nodes.Confirmed, 0L);
        using var tick = new PeriodicTimer(Tick);
        while (Stopwatch.GetElapsedTime(start) is var elapsed && elapsed < time)
        {
            for (; told < elapsed.TotalSeconds * perSecond; told++)
                fleet.Nodes.Agents[(int)(told % fleet.Nodes.Agents.Count)].TellNews($"news {told}");
            await tick.WaitForNextTickAsync(ct);
        }
        return (Stopwatch.GetElapsedTime(start).TotalSeconds, fleet.Nodes.Confirmed - before);
    }
}
