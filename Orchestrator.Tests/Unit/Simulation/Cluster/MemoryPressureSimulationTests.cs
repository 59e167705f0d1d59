using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Tasks and other processes fill the hosts' memory, while all the usual faults happen.</summary>
public sealed class MemoryPressureSimulationTests
{
    private const long MiB = 1 << 20;

    [Test]
    public void Evictions_follow_their_rules_and_the_cluster_recovers() => Run(Enumerable.Range(1, 4));

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 100));

    private static void Run(IEnumerable<int> seeds)
    {
        var evictions = 0;
        foreach (var seed in seeds)
            Assert.That(ClusterSimulation.Failure(seed, cluster => SetUp(cluster, () => evictions++)), Is.Null);
        Assert.That(evictions, Is.Positive, "the scenario must cause evictions");
    }

    private static void SetUp(SimulatedCluster cluster, Action evicted)
    {
        cluster.Usage.Default = name => new(Memory: cluster.IsHealed ? MiB : (600 + (name.Sum(c => c) % 4 * 300)) * MiB);
        cluster.MoreControllers.Add(() => new MemoryEvictionController());
        cluster.Observers.Add((before, after) =>
        {
            foreach (var task in after.Tasks.Values)
                if (before.Task(task.Id) is not { } old)
                    continue;
                else if (MemoryPressure.HasEvicted(task) && !MemoryPressure.HasEvicted(old))
                {
                    CheckEviction(before, task);
                    evicted();
                }
                else if (old.NodeId is null && task.NodeId is { } node)
                    CheckPlacement(before, task, node);
        });
        Vary(cluster);
    }

    private static void Vary(SimulatedCluster cluster) => cluster.After(TimeSpan.FromSeconds(10), () =>
    {
        if (cluster.IsHealed)
        {
            cluster.Usage.Others.Clear();
            return;
        }
        var host = cluster.Hosts[cluster.Random.Next(cluster.Hosts.Length)];
        cluster.Usage.Others[host.Id] = new(0, cluster.Random.Next(2000, 4200) * MiB, 0, 0);
        if (cluster.AnyManager() is { State.Cluster: null } manager)
        {
            var spec = new ClusterSpec { Labels = StringMap.Empty.Add(LabelNames.MemoryEviction, "true") };
            var row = Change.Create(new Core.Model.Cluster { Id = new("cluster"), Spec = spec });
            manager.Propose(new Transaction { Changes = [row] }, fence: 0, _ => { });
        }
        Vary(cluster);
    });

    private static void CheckEviction(StateSnapshot before, ServiceTask task)
    {
        var onNode = before.TasksOn(task.NodeId!.Value).Values;
        Require(MemoryPressure.Of(before.Node(task.NodeId.Value)!) is not null, "only nodes under pressure evict", task);
        Require(task.PinnedNode is null && before.SpecOf(task).Template.Container.Mounts.All(mount => mount.ReadOnly),
            "global tasks and tasks with local data stay", task);
        Require(!onNode.Any(other => MemoryPressure.HasEvicted(other)
            && (other.Eviction!.At - task.Eviction!.At).Duration() < MemoryVictims.MinInterval), "one eviction at a time", task);
        Require(task.Restart is not { } restart || !MemoryPressure.HasEvicted(before.Task(restart.Replaces))
            || task.Eviction!.At - task.Meta.CreatedAt >= MemoryVictims.Cooldown, "no slot is evicted twice in a row", task);
    }

    /// <summary>A placement requires the version of its node, so the scheduler has seen the pressure.</summary>
    private static void CheckPlacement(StateSnapshot before, ServiceTask task, NodeId node) => Require(
        MemoryPressure.Of(before.Node(node)!) is null || before.SpecOf(task).Mode.IsJob || before.TasksOf(task.ServiceId).Values.Any(
            other => other.NodeId == node && !MemoryPressure.HasEvicted(other)),
        "a node under pressure takes only jobs and replacements of its own tasks", task);

    private static void Require(bool holds, string rule, ServiceTask task) =>
        SafetyViolation.Unless(holds, rule, () => $"{task.Id} on {task.NodeId}: {task.Eviction?.Reason}");
}
