using Orchestrator.Control.Queues;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Scheduling;

namespace Orchestrator.Tests.Unit.Queues;

public sealed class QueueProperties
{
    private static readonly int Seeds = TestScale.Choose(sample: 20, all: 30, longRun: 500);
    private static readonly string[] Resources = ["cpu", "memory", "gpu"];
    private static readonly string[] Policies = ["never", "guarantee", "fair-share", "fair-share"];

    private static readonly string[] Kinds =
        ["", "", "", "priority=5", "priority=9 preempt=true", "job=40", "job=40", "global=true", "bind=/srv", "max=2", "strategy=random", "order=start-first"];

    /// <summary>The reference is the paper's algorithm on one pool, in whole numbers, with guarantees served first.</summary>
    [Test]
    public void On_one_node_the_allocation_equals_progressive_filling()
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var random = new Random(seed);
            int[] total = [random.Next(8, 50), random.Next(8, 50), random.Next(1, 9)];
            var users = Users(random, () => random.Next(3) > 0 ? null : [.. total.Select(all => random.Next(all / 5 + 1))]);
            var rig = Run([total], users, seed);
            var (given, open) = (users.ToDictionary(user => user, _ => 0), users.ToList());
            while (open.Count > 0)
            {
                var next = open.MinBy(user => RankOf(user, given[user], total))!;
                if (given[next] < next.Tasks && Enumerable.Range(0, 3).All(r => users.Sum(user => given[user] * user.Demand[r]) + next.Demand[r] <= total[r]))
                    given[next]++;
                else
                    open.Remove(next);
            }
            Assert.That(users.Select(user => rig.Plane.Running(user.Service).Length), Is.EqualTo(users.Select(user => given[user])), $"seed {seed}");
        }
    }

    /// <summary>No queue could have another task, even at the cost of all tasks that others got at a higher share than its own.</summary>
    [Test]
    public void On_many_nodes_the_allocation_is_max_min_fair()
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var random = new Random(seed);
            int[][] nodes = [.. Enumerable.Range(0, random.Next(2, 6)).Select(_ => new[] { random.Next(3, 12), random.Next(3, 12), random.Next(3) })];
            int[] total = [.. Enumerable.Range(0, 3).Select(r => Math.Max(1, nodes.Sum(node => node[r])))];
            var users = Users(random, () => null);
            var rig = Run(nodes, users, seed);
            foreach (var user in users.Where(user => rig.Plane.Running(user.Service).Length < user.Tasks))
            {
                var share = RankOf(user, rig.Plane.Running(user.Service).Length, total).Level;
                var kept = users.SelectMany(other => rig.Plane.Running(other.Service)
                    .Where((_, earlier) => RankOf(other, earlier, total).Level <= share).Select(task => (task.NodeId, other.Demand))).ToArray();
                Assert.That(
                    nodes.Where((node, at) => Enumerable.Range(0, 3).All(r =>
                        kept.Where(task => task.NodeId!.Value.Value == $"n{at}").Sum(task => task.Demand[r]) + user.Demand[r] <= node[r])),
                    Is.Empty, $"seed {seed}, {user.Name}");
            }
        }
    }

    /// <summary><see cref="QueueRig"/> also checks throughout that events and timers miss no decision.</summary>
    [Test]
    [Category("Slow")]
    public void Reclaiming_keeps_its_floors_and_comes_to_an_end()
    {
        var reclaimed = 0;
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var (random, rig, evictions) = (new Random(seed), new QueueRig(seed), 0);
            rig.Scheduled = (before, after) =>
            {
                Assert.That(QueueInvariants.Violation(before, after), Is.Null, $"seed {seed}");
                evictions += after.Tasks.Values.Count(task => task.Eviction != before.Task(task.Id)?.Eviction);
                foreach (var (victim, _) in QueueInvariants.Reclaimed(before, after))
                {
                    Assert.That(KeepsFloor(after, victim), $"seed {seed}: {after.NameOf(victim)}, {victim.Eviction!.Reason}");
                    reclaimed++;
                }
            };
            for (var node = 0; node < 3; node++)
                rig.SetNode($"n{node}", $"cpu={random.Next(3, 7)} memory={random.Next(3, 7)} gpu={random.Next(3)}");
            for (var queue = 0; queue < 3; queue++)
                rig.SetQueue($"q{queue}", AnySettings(random));
            for (var step = 0; step < 12; step++)
            {
                Disturb(rig, random, step);
                rig.DelaysStops = random.Next(4) == 0;
                rig.Wait(TimeSpan.FromSeconds(random.Next(40)));
            }
            rig.DelaysStops = false;
            rig.Wait(TimeSpan.FromMinutes(90));
            var settled = evictions;
            rig.Wait(TimeSpan.FromMinutes(90));
            Assert.That(evictions, Is.EqualTo(settled), $"seed {seed}: preemptions continue");
        }
        Assert.That(reclaimed, Is.GreaterThan(Seeds / 4));
    }

    [Test]
    public void With_one_queue_the_placements_are_those_without_queues()
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var cluster = new GeneratedCluster(seed) { HasPriorities = seed % 2 == 0 };
            var state = cluster.Plane.State;
            var row = Change.Create(new ClusterNamespace { Name = Namespaces.Default, Queue = new() { Weight = 1 } });
            var withQueue = StateStore.After(state, new Transaction { Changes = [row] }, out _)!;
            Assert.That(Placements(withQueue), Is.EqualTo(Placements(state)), $"seed {seed}");

            IEnumerable<string> Placements(StateSnapshot of) =>
                new Scheduler().Decide(of, cluster.Now, 1).Placed.Select(placed => $"{placed.Task.Id} {placed.Node.Id}");
        }
    }

    /// <summary>Allocated bytes stand for the work, because they do not depend on the machine's load.</summary>
    [Test]
    public void The_work_of_a_decision_is_linear_in_the_waiting_tasks_and_large_turns_stay_fair()
    {
        var (small, large) = (BytesPerTask(250), BytesPerTask(2000));
        Assert.That(large, Is.LessThan(2 * small));

        static double BytesPerTask(int replicas)
        {
            var rig = new QueueRig();
            for (var node = 0; node < 10; node++)
                rig.SetNode($"n{node}", $"cpu={replicas / 10}");
            foreach (var name in new[] { "a", "b" })
            {
                rig.SetQueue(name, "weight=1");
                rig.AddService(name, name, replicas, "cpu=1");
            }
            while (rig.State.Tasks.Count < 2 * replicas)
                rig.Reconcile();
            var start = GC.GetAllocatedBytesForCurrentThread();
            var placed = new Scheduler().Decide(rig.State, rig.Plane.Now, 1).Placed;
            var bytes = GC.GetAllocatedBytesForCurrentThread() - start;
            Assert.That(placed, Has.Length.EqualTo(replicas));
            Assert.That(placed.Count(one => one.Task.ServiceId.Value == "id-a"), Is.EqualTo(replicas / 2.0).Within(4).Percent);
            return (double)bytes / replicas;
        }
    }

    [Test]
    public void A_search_that_leaves_out_nodes_reaches_them_later()
    {
        var rig = new QueueRig();
        for (var node = 0; node < 120; node++)
            rig.SetNode($"n{node:000}", "cpu=1");
        rig.SetQueue("fixed", "reclaimable=false");
        rig.SetQueue("owner", "cpu=1 reclaim=guarantee");
        rig.AddService(Namespaces.Default, "borrower", 1, "cpu=1 constraint=node.id==n110");
        rig.AddService("fixed", "rest", 119, "cpu=1 constraint=node.id!=n110");
        rig.Settle();
        for (var round = 0; round < 2; round++)
        {
            var claimant = rig.AddService("owner", $"claimant{round}", 1, "cpu=1");
            rig.Wait(QueuePreemption.ReclaimDelay + QueuePreemption.SearchPeriod);
            Assert.That(rig.Plane.Running(claimant).Select(task => task.NodeId!.Value.Value), Is.EqualTo(["n110"]));
            rig.Plane.Scale(claimant, 0);
            rig.Settle();
        }
    }

    private static string AnySettings(Random random) =>
        $"weight={random.Next(1, 4)} cpu={random.Next(1, 34)}% reclaim={Policies[random.Next(4)]} reclaimable={random.Next(8) > 0}";

    private static void Disturb(QueueRig rig, Random random, int step)
    {
        var services = rig.State.Services.Values.Where(service => service.Spec.Mode.Kind == ModeKind.Replicated).ToArray();
        var any = services.Length == 0 ? null : services[random.Next(services.Length)];
        switch (step < 4 || any is null ? 0 : random.Next(9))
        {
            case 0 or 1:
                rig.AddService($"q{random.Next(3)}", $"s{step}", random.Next(1, 9),
                    $"cpu={random.Next(4)} memory={random.Next(3)} gpu={random.Next(5) / 4} {Kinds[random.Next(Kinds.Length)]}");
                break;
            case 2: rig.Plane.Scale(any!.Id, random.Next(9)); break;
            case 3: rig.Update(any!.Id, $"cpu={random.Next(1, 3)}"); break;
            case 4: rig.SetQueue($"q{random.Next(3)}", AnySettings(random)); break;
            case 5: rig.SetNode($"n{random.Next(3)}", $"availability={(Availability)random.Next(3)}"); break;
            case 6: rig.ChangeLeader(); break;
            case 7:
                rig.AddService(Namespaces.FromStored(any!.Namespace), $"s{step}", 2, $"cpu={random.Next(2)} label.swarmnet.network-from={any.Spec.Name}");
                break;
            default:
                foreach (var task in rig.State.Tasks.Values.Where(task => task is { Run: > 0, Status.State: TaskState.Running }).Take(2))
                    rig.Plane.Report(task, TaskState.Complete);
                break;
        }
    }

    /// <summary>In some resource of the victim or its sidecars, the tasks that stay still have the guarantee, and the fair share if that was claimed.</summary>
    private static bool KeepsFloor(StateSnapshot state, ServiceTask victim)
    {
        if (victim.Allocation is { Shared.IsEmpty: false })
            return true; // it goes with its target, which is checked
        var space = state.SpecOf(victim).Namespace;
        var queue = QueueReport.Of(state).Single(one => one.Name == space);
        var staying = state.Tasks.Values
            .Where(task => task is { NodeId: not null, Desired: <= TaskState.Complete, Eviction: null or { IsGraceful: true } }
                && task.Status.State.HoldsResources() && state.SpecOf(task).Namespace == space)
            .SelectMany(task => QueueInvariants.AmountsOf(state.SpecOf(task))).ToLookup(one => one.Resource, one => one.Amount);
        var fairShare = victim.Eviction!.Reason.EndsWith("fair share", StringComparison.Ordinal) ? queue.FairShare - 1e-9 : 0;
        return state.DependentTasksOf(victim.Id).Values.Append(victim).SelectMany(task => QueueInvariants.AmountsOf(state.SpecOf(task)))
            .Select(held => queue.Resources.Single(one => one.Name == held.Resource))
            .Any(one => staying[one.Name].Sum() >= Math.Max(one.Guaranteed, fairShare * one.Capacity));
    }

    private static User[] Users(Random random, Func<int[]?> guarantee) =>
    [
        .. Enumerable.Range(0, random.Next(2, 6)).Select(user => new User(
            $"q{user}", random.Next(1, 4), [random.Next(1, 5), random.Next(5), random.Next(4) / 3], random.Next(1, 25), guarantee())),
    ];

    private static QueueRig Run(int[][] nodes, User[] users, int seed)
    {
        var rig = new QueueRig(seed);
        foreach (var (at, node) in nodes.Index())
            rig.SetNode($"n{at}", Text(node));
        foreach (var user in users)
        {
            rig.SetQueue(user.Name, $"weight={user.Weight} {Text(user.Guarantee ?? [])}");
            rig.AddService(user.Name, user.Name, user.Tasks, Text(user.Demand));
            rig.Reconcile();
        }
        rig.Settle();
        return rig;

        static string Text(int[] amounts) => string.Join(' ', amounts.Select((amount, r) => $"{Resources[r]}={amount}"));
    }

    private static (bool IsBorrowing, decimal Level) RankOf(User user, int tasks, int[] total)
    {
        int[] used = [.. Enumerable.Range(0, 3).Where(r => user.Demand[r] > 0)];
        return user.Guarantee is { } guarantee && used.All(r => tasks * user.Demand[r] < guarantee[r])
            ? (false, used.Max(r => (decimal)(tasks * user.Demand[r]) / guarantee[r]))
            : (true, used.Max(r => (decimal)(tasks * user.Demand[r]) / (total[r] * user.Weight)));
    }

    private sealed record User(string Name, int Weight, int[] Demand, int Tasks, int[]? Guarantee)
    {
        public ServiceId Service => new($"id-{Name}");
    }
}
