using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Queues;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Three queues ask for more memory than the cluster has, while all the usual faults happen.</summary>
public sealed class QueueSimulationTests
{
    private const long GiB = 1 << 30;

    private static readonly ClusterNamespace[] Queues =
    [
        Queue("blue", percent: 40, ReclaimPolicy.Guarantee), Queue("red", percent: 10, ReclaimPolicy.FairShare),
        Queue("green", percent: 0, ReclaimPolicy.Never),
    ];

    [Test]
    public void Reclaiming_follows_its_rules_and_the_cluster_converges() => Run(Enumerable.Range(1, 2));

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 30));

    private static void Run(IEnumerable<int> seeds)
    {
        var reclaimed = 0;
        foreach (var seed in seeds)
            Assert.That(ClusterSimulation.Failure(seed, SetUp), Is.Null);
        Assert.That(reclaimed, Is.Positive, "the scenario must cause preemptions");

        void SetUp(SimulatedCluster cluster)
        {
            cluster.Observers.Add((before, after) =>
            {
                if (ReferenceEquals(before.Reservations, after.Reservations))
                    return;
                var violation = QueueInvariants.Violation(before, after);
                SafetyViolation.Unless(violation is null, "queues keep their rules", () => violation!);
                reclaimed += QueueInvariants.Reclaimed(before, after).Count();
            });
            cluster.Goals.Add(() => cluster.Rules.State.UnscheduledTasks.Where(task => task.Nomination is not null)
                .Select(task => $"{task.Id} still waits for its claim: {task.Status.Error}").FirstOrDefault());
            Submit(cluster, healedRounds: 0);
        }
    }

    /// <summary>An update cannot finish while its tasks find no capacity, so the queues' services are removed two minutes after the healing.</summary>
    private static void Submit(SimulatedCluster cluster, int healedRounds) => cluster.After(TimeSpan.FromSeconds(15), () =>
    {
        if (cluster.AnyManager() is { State.Nodes.IsEmpty: false } manager)
        {
            ImmutableArray<Change> changes = !cluster.IsHealed ? NextChanges(cluster, manager)
                : [.. manager.State.Services.Values.Where(service => healedRounds >= 8 && service.Namespace.Length > 0).Select(Change.Delete)];
            if (!changes.IsEmpty)
                manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => { });
        }
        Submit(cluster, cluster.IsHealed ? healedRounds + 1 : 0);
    });

    private static ImmutableArray<Change> NextChanges(SimulatedCluster cluster, Manager manager)
    {
        var state = manager.State;
        if (state.All(StoredKinds.Namespaces).IsEmpty)
            return [.. Queues.Select(Change.Create)];
        if (Queues.Reverse().FirstOrDefault(queue => state.In(queue.Name).Services.IsEmpty) is not { } idle)
            return [];
        var size = cluster.Random.Next(1, 4);
        var spec = new ServiceSpec
        {
            Name = idle.Name,
            Namespace = idle.Name,
            Mode = new ServiceMode { Replicas = (ulong)Math.Min(40, 4 * cluster.Hosts.Length / size) },
            Template = new TaskTemplate
            {
                Container = new ContainerSpec { Image = $"{Images.Good}:1" },
                Networks = [new NetworkAttachment { Network = NodeNetworks.None }],
                Resources = new ResourceRequirements { Reservations = new NodeResources { MemoryBytes = size * GiB } },
            },
        };
        return UserWrites.Create(state, new ServiceId($"q{state.Index}"), spec, manager.Clock.GetUtcNow());
    }

    private static ClusterNamespace Queue(string name, int percent, ReclaimPolicy reclaim) => new()
    {
        Name = name,
        Queue = new QueueSettings
        {
            Guarantees = [new() { Resource = ResourceNames.Memory, Amount = percent * 100, IsRelative = true }], Reclaim = reclaim,
        },
    };
}
