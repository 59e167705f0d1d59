using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// Usage is the cluster's strategy and services rebalance automatically, while all the usual faults happen. Afterwards
/// other processes keep one host busy, and the busy tasks must leave it.
/// </summary>
public sealed class UsagePlacementSimulationTests
{
    private static readonly string[] Busy = ["busy1", "busy2", "busy3"];

    [Test]
    public void Busy_tasks_leave_a_hot_node_and_no_rule_breaks() => Run([1]);

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 20));

    private static void Run(IEnumerable<int> seeds)
    {
        foreach (var seed in seeds)
            Assert.That(ClusterSimulation.Failure(seed, SetUp), Is.Null);
    }

    private static void SetUp(SimulatedCluster cluster)
    {
        cluster.Usage.Default = name => new(Cpu: Busy.Contains(name) ? 1 : 0.1);
        NodeId? hot = null;
        cluster.Observers.Add((before, after) =>
        {
            foreach (var task in after.Tasks.Values.Where(task => IsRelieved(task) && !IsRelieved(before.Task(task.Id))))
                SafetyViolation.Unless(
                    task.Eviction!.At - (task.RunningSince ?? task.Status.Timestamp) >= TimeSpan.FromMinutes(5),
                    "a task runs for five minutes before it is moved off a hot node", () => $"{task.Id}: {task.Eviction.Reason}");
        });
        cluster.Goals.Add(() =>
        {
            var state = cluster.Rules.State;
            NodeId?[] nodes = [.. state.Tasks.Values
                .Where(task => task.Status.State == TaskState.Running && Busy.Contains(state.SpecOf(task).Name)).Select(task => task.NodeId)];
            if (nodes.Length < Busy.Length)
                return "the busy services do not run";
            // Tasks can only leave if there is another node for them.
            if (state.Nodes.Values.Count(node => node.IsSchedulable) < 2)
                return null;
            hot ??= nodes[0];
            cluster.Usage.Others.Clear();
            cluster.Usage.Others[hot!.Value] = new(7, 0, 0, 0);
            return nodes.Contains(hot) ? $"a busy task is still on the hot node {hot}" : null;
        });
        Vary(cluster, () => hot is null);
    }

    private static bool IsRelieved(ServiceTask? task) => task?.Eviction?.Reason.Contains("the load of", StringComparison.Ordinal) == true;

    private static void Vary(SimulatedCluster cluster, Func<bool> continues) => cluster.After(TimeSpan.FromSeconds(10), () =>
    {
        if (!continues())
            return;
        if (!cluster.IsHealed)
            cluster.Usage.Others[cluster.Hosts[cluster.Random.Next(cluster.Hosts.Length)].Id] = new(cluster.Random.Next(8), 0, 0, 0);
        if (cluster.AnyManager() is { State.Nodes.IsEmpty: false } manager && Missing(cluster, manager) is { IsEmpty: false } changes)
            manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => { });
        Vary(cluster, continues);
    });

    /// <summary>The busy services come after the healing, because the simulated users would change them.</summary>
    private static ImmutableArray<Change> Missing(SimulatedCluster cluster, Manager manager)
    {
        var (state, now) = (manager.State, manager.Clock.GetUtcNow());
        if (state.Cluster is null)
            return [Change.Create(new Core.Model.Cluster { Id = new("cluster"), Spec = new() { Strategy = SchedulingStrategy.Usage } })];
        if (!cluster.IsHealed)
            return state.Services.Values.FirstOrDefault(service => service.Spec.Labels.IsEmpty) is { } other
                ? UserWrites.Update(state, other, other.Spec with { Labels = Automatic }, now)
                : [];
        return Busy.FirstOrDefault(name => state.ServiceNamed(name) is null) is not { } next ? []
            : UserWrites.Create(state, new ServiceId(next), new ServiceSpec
            {
                Name = next,
                Labels = Automatic,
                Mode = new ServiceMode { Replicas = 1 },
                Template = new TaskTemplate { Container = new ContainerSpec { Image = $"{Images.Good}:1" } },
            }, now);
    }

    private static ImmutableSortedDictionary<string, string> Automatic => StringMap.Empty.Add("swarmnet.rebalance", "auto");
}
