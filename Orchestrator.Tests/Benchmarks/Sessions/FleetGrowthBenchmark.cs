using System.Diagnostics;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// Fills a cluster with tasks through the API. A task counts once its node has reported it running and two of three
/// managers have flushed all its writes. Reports time and memory for each stage: neither may grow faster than the
/// number of tasks.
/// </summary>
/// <remarks>
/// <c>SWARMNET_FLEET_TASKS</c> and <c>SWARMNET_FLEET_NODES</c> override the size. If time or memory runs out, the run
/// stops and reports the results so far. <see cref="Fleet.Baseline"/> runs second, and only for the first stages.
/// </remarks>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class FleetGrowthBenchmark
{
    private const int TasksOfEach = 1000;

    /// <summary>Limit on tasks that are created but not yet running. Clients wait above it.</summary>
    private const int MaxPending = 50_000;

    /// <summary>Up to 300,000 tasks at full size.</summary>
    private const int BaselineParts = 2;

    private const double MinFreeMegabytes = 1500;

    private static readonly ImmutableArray<double> Parts = [0.1, 0.3, 0.5, 0.75, 1];
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(40);

    [Test]
    public async Task Beyond_the_record()
    {
        var ours = new FleetFigures("fleet");
        await RunAsync(program: null, Parts.Length, ours);
        if (Fleet.Baseline is { } program)
            await RunAsync(program, BaselineParts, new FleetFigures("fleet.baseline", ours));
    }

    /// <param name="parts">stages after which the run ends; until then the load is that of a full run</param>
    private static async Task RunAsync(string? program, int parts, FleetFigures figures)
    {
        var (tasks, nodes) = (Fleet.Setting("SWARMNET_FLEET_TASKS", 1_000_000), Fleet.Setting("SWARMNET_FLEET_NODES", 6100));
        using var limit = new CancellationTokenSource(Limit);
        await using var fleet = await Fleet.StartAsync(nodes, limit.Token, program);
        var readings = new List<FleetReading> { FleetReading.Of(fleet, Stopwatch.GetTimestamp()) };
        var ended = await FillAsync(fleet, tasks, parts, readings, limit.Token);
        ReportParts(readings, tasks, figures);
        if (parts == Parts.Length)
            ReportTotals(readings, figures);
        if (ended is not null)
            Assert.Fail($"{readings[^1].Tasks} of {tasks} tasks run: {ended}");
        if (parts == Parts.Length)
            Assert.That(await fleet.RunningAsync(), Is.EqualTo(tasks), "running tasks, as the managers count them");
    }

    /// <param name="readings">receives one reading per stage, and one at the end</param>
    /// <returns>the reason for stopping early, or null</returns>
    private static async Task<string?> FillAsync(
        Fleet fleet, int tasks, int parts, List<FleetReading> readings, CancellationToken ct)
    {
        var start = Stopwatch.GetTimestamp();
        var (running, moved) = (0L, start);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var creating = CreateAsync(fleet, tasks, stop.Token);
        using var poll = new PeriodicTimer(PollInterval);
        while (await poll.WaitForNextTickAsync(CancellationToken.None))
        {
            var confirmed = fleet.Nodes.Confirmed;
            if (confirmed > running)
                (running, moved) = (confirmed, Stopwatch.GetTimestamp());
            var ended = running >= tasks ? null
                : ct.IsCancellationRequested ? $"the {Limit.TotalMinutes} minutes are over"
                : creating.IsFaulted ? $"no more services could be created: {creating.Exception.InnerException!.Message}"
                : fleet.Nodes.Ended.IsCompleted ? "a node has lost its session: the managers could not keep up"
                : Stopwatch.GetElapsedTime(moved) > Stall ? $"for {Stall.TotalSeconds} s no other task began to run"
                : FleetReading.FreeMegabytes() < MinFreeMegabytes ? $"less than {MinFreeMegabytes} MB of memory are free"
                : null;
            if (ended is null && running < Parts[readings.Count - 1] * tasks)
                continue;
            readings.Add(FleetReading.Of(fleet, start));
            Fleet.Say($"{readings[^1]}");
            if (ended is null && running < tasks && readings.Count <= parts)
                continue;
            await stop.CancelAsync();
            await creating.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return ended;
        }
        throw new UnreachableException();
    }

    private static async Task CreateAsync(Fleet fleet, int tasks, CancellationToken ct)
    {
        using var pause = new PeriodicTimer(PollInterval);
        for (var created = 0; created < tasks; created += TasksOfEach)
        {
            while (created - fleet.Nodes.Confirmed >= MaxPending)
                await pause.WaitForNextTickAsync(ct);
            ct.ThrowIfCancellationRequested();
            await fleet.Leader.Api.CreateAsync(
                Fleet.Service($"service-{created / TasksOfEach}", Math.Min(TasksOfEach, tasks - created)));
        }
    }

    private static void ReportTotals(List<FleetReading> readings, FleetFigures figures)
    {
        var last = readings[^1];
        figures.Report("tasks", last.Tasks, "");
        figures.Report("tasks_per_s", last.Tasks / last.Seconds, "1/s");
        figures.Report("leader_us_a_task", (last.LeaderSeconds - readings[0].LeaderSeconds) * 1e6 / last.Tasks, "us");
        figures.Report("nodes_mb", last.Nodes, "MB");
    }

    /// <summary>The rate <c>up_to</c> covers one part, and <c>first</c> everything since the start.</summary>
    private static void ReportParts(List<FleetReading> readings, int tasks, FleetFigures figures)
    {
        figures.Report("leader_mb.with_0", readings[0].Managers[0], "MB");
        for (var part = 1; part < readings.Count; part++)
        {
            var (before, reading) = (readings[part - 1], readings[part]);
            var upTo = $"{Math.Min(reading.Tasks, Parts[part - 1] * tasks):0}";
            var perSecond = (reading.Tasks - before.Tasks) / (reading.Seconds - before.Seconds);
            figures.Report($"tasks_per_s.up_to_{upTo}", perSecond, "1/s");
            figures.Report($"tasks_per_s.first_{upTo}", reading.Tasks / reading.Seconds, "1/s");
            figures.Report($"leader_mb.with_{upTo}", reading.Managers[0], "MB");
            figures.Report($"follower_mb.with_{upTo}", reading.Managers.Skip(1).Max(), "MB");
        }
    }
}
