using Orchestrator.Control.Scheduling;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Scheduler invariants, checked on randomly generated clusters.</summary>
public sealed class SchedulerProperties
{
    private const int Seeds = 150;

    [Test]
    public void No_filter_is_violated_and_pending_tasks_fit_on_no_node([Seeds(Seeds)] int seed)
    {
        var cluster = new GeneratedCluster(seed);
        foreach (var state in cluster.Live())
        {
            foreach (var node in state.Nodes.Values)
            {
                var usage = state.AllocatedOn(node.Id);
                var capacity = node.Description.Resources;
                Assert.That(usage.NanoCpus, Is.LessThanOrEqualTo(capacity.NanoCpus));
                Assert.That(usage.MemoryBytes, Is.LessThanOrEqualTo(capacity.MemoryBytes));
                Assert.That(usage.Ports.Values, Has.All.EqualTo(1));
            }
            foreach (var waiting in state.UnscheduledTasks)
                Assert.That(state.Nodes.Values.Where(node => GeneratedCluster.Fits(state, waiting, node)), Is.Empty,
                    () => $"{waiting.ServiceId} waits: {waiting.Status.Error}");
            foreach (var task in state.Tasks.Values.Where(task => task.NodeId is not null && cluster.IsNew(task)))
                Assert.That(GeneratedCluster.MayRun(state, task, state.Node(task.NodeId!.Value)!));
        }
    }

    /// <summary>The scheduler's cache is only an optimization.</summary>
    [Test]
    public void A_scheduler_with_a_warm_cache_decides_like_a_new_one([Seeds(Seeds)] int seed)
    {
        var cached = new Scheduler();
        var cluster = new GeneratedCluster(seed);
        foreach (var state in cluster.Decisions())
        {
            var fresh = Text(new Scheduler().Decide(state, cluster.Now, 1));
            Assert.That(Text(cached.Decide(state, cluster.Now, 1)), Is.EqualTo(fresh));
        }
    }

    /// <summary>Uses one pending service at a time. Bookkeeping within a batch must match the stored state.</summary>
    [Test]
    public void A_group_is_placed_as_its_tasks_one_by_one([Seeds(250)] int seed)
    {
        var cluster = new GeneratedCluster(seed) { UsesRandom = false };
        for (var round = 0; round < 4; round++)
        {
            var id = cluster.AddServiceAlone();
            var batch = new Scheduler().Decide(cluster.Plane.State, cluster.Now, 1).Placed.Select(placed => placed.Node.Id.Value).ToArray();
            Assert.That(cluster.PlaceOneByOne(), Is.EqualTo(batch), () => cluster.Describe(id));
            cluster.Disturb();
        }
    }

    [Test]
    public void Where_all_nodes_are_equal_spread_differs_by_at_most_one([Seeds(40)] int seed)
    {
        var random = new Random(seed);
        var plane = new ControlPlane(seed);
        var nodes = random.Next(1, 12);
        for (var node = 0; node < nodes; node++)
            plane.AddNode($"n{node}");
        ServiceId[] ids = [.. Enumerable.Range(0, random.Next(1, 5)).Select(at => plane.AddService($"s{at}", random.Next(1, 40)))];
        plane.Settle();
        foreach (var id in ids)
        {
            var counts = plane.State.Nodes.Keys.Select(node => plane.Wanted(id).Count(task => task.NodeId!.Value.Value == node)).ToArray();
            Assert.That(counts.Max() - counts.Min(), Is.LessThanOrEqualTo(1));
        }
    }

    [Test]
    public void Spread_over_zones_and_racks_differs_by_at_most_one([Seeds(40)] int seed)
    {
        var random = new Random(seed);
        var plane = new ControlPlane(seed);
        for (var node = 0; node < 12; node++)
            plane.AddNode($"n{node:00}", old => old with
            {
                Spec = old.Spec with { Labels = StringMap.Empty.Add("zone", $"z{node % 3}").Add("rack", $"r{node % 6}") },
            });
        var id = plane.AddService("web", random.Next(1, 50), spec => spec with
        {
            Template = spec.Template with { Placement = new Placement { Spread = ["node.labels.zone", "node.labels.rack"] } },
        });
        plane.Settle();
        foreach (var label in new[] { "zone", "rack" })
        {
            var counts = plane.State.Nodes.Values.GroupBy(node => node.Spec.Labels[label])
                .Select(nodes => nodes.Sum(node => plane.State.AllocatedOn(node.Id).Tasks)).ToArray();
            Assert.That(counts.Max() - counts.Min(), Is.LessThanOrEqualTo(1), label);
        }
        Assert.That(plane.Wanted(id).Count(task => task.NodeId is null), Is.Zero);
    }

    [Test]
    public void Space_around_a_spread_key_is_ignored()
    {
        var plane = new ControlPlane(1);
        for (var node = 0; node < 4; node++)
            plane.AddNode($"n{node}", old => old with
            {
                Spec = old.Spec with { Labels = StringMap.Empty.Add("zone", node == 0 ? "small" : "large") },
            });
        plane.AddService("web", 6, spec => spec with
        {
            Template = spec.Template with { Placement = new Placement { Spread = [" node.labels.zone "] } },
        });
        plane.Settle();
        var alone = plane.State.Nodes.Values.Single(node => node.Spec.Labels["zone"] == "small");
        Assert.That(plane.State.AllocatedOn(alone.Id).Tasks, Is.EqualTo(3));
    }

    /// <summary>Compares with first-fit decreasing, on equal nodes and with one task size per service.</summary>
    [Test]
    public void Binpack_uses_no_more_nodes_than_first_fit([Seeds(100)] int seed)
    {
        var random = new Random(seed);
        var plane = new ControlPlane(seed);
        for (var node = 0; node < 30; node++)
            plane.AddNode($"n{node:00}");
        var sizes = new List<long>();
        for (var service = 0; service < random.Next(1, 6); service++)
        {
            var size = random.Next(100, 4000) * ControlPlane.MiB;
            var replicas = random.Next(1, 8);
            plane.AddService($"s{service}", replicas, spec => spec with
            {
                Labels = StringMap.Empty.Add("swarmnet.strategy", "binpack"),
                Template = spec.Template with
                {
                    Resources = new ResourceRequirements { Reservations = new NodeResources { MemoryBytes = size } },
                },
            });
            sizes.AddRange(Enumerable.Repeat(size, replicas));
        }
        plane.Settle();
        Assert.That(plane.State.HasUnscheduledTasks, Is.False);
        Assert.That(plane.State.AllocatedByNode.Count, Is.LessThanOrEqualTo(FirstFitDecreasing(sizes, 4096 * ControlPlane.MiB)));
    }

    [Test]
    public void Adding_a_node_never_reduces_the_number_of_placed_tasks([Seeds(200)] int seed)
    {
        var cluster = new GeneratedCluster(seed);
        cluster.AddServiceAlone(); // With several groups, a new node could shift one onto resources that another needs.
        var before = new Scheduler().Decide(cluster.Plane.State, cluster.Now, 1);
        cluster.Plane.AddNode("zz", node => node with { Description = node.Description with { Resources = new() } });
        cluster.Plane.AddNode("zy");
        var after = new Scheduler().Decide(cluster.Plane.State, cluster.Now, 1);
        Assert.That(after.Placed, Has.Length.AtLeast(before.Placed.Length),
            () => string.Join('\n', after.Refused.Select(refused => refused.Reason)));
    }

    private static string Text(SchedulingDecision decision) => string.Join('\n',
    [
        .. decision.Placed.Select(placed => $"{placed.Task.Id} {placed.Node.Id}"),
        .. decision.Refused.Select(refused => $"{refused.Task.Id} {refused.Reason}"),
    ]);

    private static int FirstFitDecreasing(IEnumerable<long> sizes, long capacity)
    {
        var bins = new List<long>();
        foreach (var size in sizes.OrderDescending())
        {
            var fits = bins.FindIndex(used => used + size <= capacity);
            if (fits < 0)
                bins.Add(size);
            else
                bins[fits] += size;
        }
        return bins.Count;
    }
}
