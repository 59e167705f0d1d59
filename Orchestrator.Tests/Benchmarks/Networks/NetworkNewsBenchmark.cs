using System.Diagnostics;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Benchmarks.Raft;
using Orchestrator.Tests.Benchmarks.Sessions;

namespace Orchestrator.Tests.Benchmarks.Networks;

/// <summary>
/// Measures how fast a change in a task's readiness reaches all nodes of a large, idle cluster: from the proposal to
/// the last node's network set. The leader and the simulated nodes run in this process, and two more managers are
/// daemons. All share one machine.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class NetworkNewsBenchmark
{
    private static readonly int Nodes = BenchmarkSize.Of(50, smoke: 5);
    private static readonly int Services = BenchmarkSize.Of(1000, smoke: 5);
    private const int TasksOfEach = 10;
    private const int CreatedAtOnce = 20;
    private const int Warmup = 5;
    private static readonly int Changes = BenchmarkSize.Of(50, smoke: 1);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private Awaited? _awaited;

    [Test]
    public async Task One_task_of_ten_thousand()
    {
        using var limit = new CancellationTokenSource(Limit);
        await using var group = await RaftGroupHost.StartAsync(daemons: 2);
        await using var nodes = await SimulatedNodes.StartAsync(group, Nodes, limit.Token, Take);
        await WhileAllConnectedAsync(nodes, CreateAsync(group, limit.Token));

        var times = new List<double>();
        for (var change = 0; change < Warmup + Changes; change++)
        {
            // Step through the services with a large stride. Every second change restores the task just taken out.
            var service = group.Store.Current.ServiceNamed($"service-{change / 2 * 37 % Services}")!;
            var task = group.Store.Current.TasksOf(service.Id).Values.First();
            var serves = change % 2 == 1;
            var awaited = new Awaited(task.Id, serves);
            lock (_gate)
                _awaited = awaited;
            var start = Stopwatch.GetTimestamp();
            await group.ProposeAsync(Change.Update(
                task with { Status = task.Status with { Error = serves ? "" : "unhealthy container" } }));
            await WhileAllConnectedAsync(nodes, awaited.Everywhere.Task.WaitAsync(limit.Token));
            if (change >= Warmup)
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        Figures.Report("network.news_median_ms", Figures.Median(times), "ms");
        Figures.Report("network.news_max_ms", times.Max(), "ms");
    }

    /// <summary>Fails if a node's session ends: that node gets no more updates, so the wait would hang.</summary>
    private static async Task WhileAllConnectedAsync(SimulatedNodes nodes, Task work)
    {
        Assert.That(
            await Task.WhenAny(work, nodes.Ended), Is.SameAs(work), "sessions ended: the machine is too busy to measure");
        await work;
    }

    /// <summary>Returns when all tasks run.</summary>
    private static async Task CreateAsync(RaftGroupHost group, CancellationToken ct)
    {
        var network = await NetworkWrites.CreateAsync(
            group.Manager, new NetworkSpec { Name = "net", Pools = [new AddressPool { Subnet = "10.128.0.0/16" }] }, ct);
        foreach (var some in Enumerable.Range(0, Services).Chunk(CreatedAtOnce))
            await Task.WhenAll(some.Select(number => ServiceWrites.CreateAsync(group.Manager, SpecOf(number, network), "", ct)));
        await Eventually.True("all tasks run", () => group.Store.Current.Tasks.Values.Count(
            task => task.Status.State == TaskState.Running) == Services * TasksOfEach, Limit);
    }

    private static ServiceSpec SpecOf(int number, NetworkId network) => new()
    {
        Name = $"service-{number}",
        Template = new TaskTemplate
        {
            Container = new ContainerSpec { Image = "registry.example.com/team/application:1.2.3" },
            Networks = [new NetworkAttachment { Network = network.Value }],
            // The managers' own agents would start real processes.
            Placement = new Placement { Constraints = ["node.role==worker"] },
        },
        Mode = new ServiceMode { Replicas = TasksOfEach },
    };

    private void Take(NetworkUpdate set)
    {
        lock (_gate)
            if (_awaited is { } awaited && set.Tasks.Any(task => task.Id == awaited.Task && task.IsReady == awaited.Serves)
                && ++awaited.Heard == Nodes)
                awaited.Everywhere.TrySetResult();
    }

    private sealed record Awaited(TaskId Task, bool Serves)
    {
        public int Heard { get; set; }

        public TaskCompletionSource Everywhere { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
