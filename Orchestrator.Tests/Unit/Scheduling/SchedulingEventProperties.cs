using Orchestrator.Control;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Pending tasks are retried only after relevant changes. No schedulable task may be missed.</summary>
public sealed class SchedulingEventProperties
{
    [Test]
    public void Every_schedulable_task_is_placed_although_events_are_filtered([Seeds(200)] int seed)
    {
        var cluster = new GeneratedCluster(seed) { HasPriorities = seed % 2 == 0, HasNetworks = seed % 4 >= 2 };
        var driver = new Driver(cluster);
        for (var round = 0; round < 8; round++)
        {
            driver.Drive();
            var state = cluster.Plane.State;
            foreach (var waiting in state.UnscheduledTasks)
            {
                Assert.That(state.Nodes.Values.Where(node => GeneratedCluster.Fits(state, waiting, node)), Is.Empty,
                    () => $"{waiting.ServiceId} waits: {waiting.Status.Error}");
                Assert.That(waiting.Status.Error, Is.Not.Empty, "it says why it waits");
            }
            foreach (var task in state.DependentTasks.Values.SelectMany(dependents => dependents.Values).Where(task => task.Desired <= TaskState.Running && task.Eviction is null))
                Assert.That(task.Allocation!.Shared.Select(shared => state.Task(shared.TaskId)), Has.All.Matches<ServiceTask?>(
                    other => other is { Desired: <= TaskState.Running } && other.NodeId == task.NodeId && other.Status.State.HoldsResources()),
                    () => $"{task.ServiceId} shares what is not there");
            cluster.Disturb();
        }
    }

    /// <summary>The oracle is a new scheduler, which retries every task.</summary>
    [Test]
    public void No_change_of_a_nodes_condition_leaves_a_schedulable_task_pending([Seeds(50)] int seed)
    {
        var (cluster, random) = (new GeneratedCluster(seed), new Random(seed));
        var (plane, driver) = (cluster.Plane, new Driver(cluster));
        for (var round = 0; round < 40; round++)
        {
            driver.Drive();
            Assert.That(new Scheduler().Decide(plane.State, plane.Now, 1).Placed.Select(placed => placed.Task.ServiceId), Is.Empty, $"round {round}");
            var node = plane.State.Nodes.Keys.ElementAt(random.Next(plane.State.Nodes.Count));
            plane.ChangeNode(node, old => WithOtherCondition(old, random));
            foreach (var task in plane.State.TasksOn(new NodeId(node)).Values.Where(task => task.Status.State.HoldsResources() && random.Next(3) == 0).ToArray())
                plane.Report(task, TaskState.Failed, "exit 1");
            plane.Advance(TimeSpan.FromMinutes(1));
        }
    }

    private static Node WithOtherCondition(Node node, Random random)
    {
        var (description, labels) = (node.Description, node.Description.EngineLabels);
        return random.Next(4) switch
        {
            0 => node with { Spec = node.Spec with { Availability = node.Spec.Availability == Availability.Active ? Availability.Pause : Availability.Active } },
            1 => node with { Description = description with { RuntimeError = description.RuntimeError.Length > 0 ? "" : "no engine" } },
            2 => node with { Description = description.WithMemoryPressure(MemoryPressure.Of(node) is null ? "1 MiB available" : "") },
            _ => node with { Description = description with { EngineLabels = node.IsDiskFull ? labels.Remove(LabelNames.DiskFull) : labels.Add(LabelNames.DiskFull, "1 MiB free") } },
        };
    }

    /// <summary>Feeds state changes to the controllers, as their loops would.</summary>
    private sealed class Driver(GeneratedCluster cluster)
    {
        private readonly SchedulingController _scheduling = new();
        private readonly DependencyController _dependencies = new();
        private StateSnapshot _seen = StateSnapshot.Empty;

        public void Drive()
        {
            for (var round = 0; round < 200; round++)
            {
                var before = cluster.Plane.State.Index;
                cluster.Reconcile();
                cluster.Plane.RunAgents();
                var (change, last) = NextChange();
                foreach (var key in _dependencies.KeysOf(change, last).ToArray())
                    Commit(_dependencies.Decide(Context, key));
                if (_scheduling.KeysOf(change, last).Any())
                    Commit(_scheduling.Decide(Context, ""));
                if (cluster.Plane.State.Index == before)
                    return;
            }
            throw new AssertionException("it never comes to rest");
        }

        private ReconcileContext Context => new(cluster.Plane.State, cluster.Now, cluster.Plane.Ids);

        private void Commit(ControllerDecision decision)
        {
            foreach (var part in decision.Parts)
                Assert.That(cluster.Plane.Propose(part).Rejection, Is.Null);
        }

        private (StateChange Change, StateSnapshot Before) NextChange()
        {
            var (now, before) = (cluster.Plane.State, _seen);
            _seen = now;
            ImmutableArray<ChangedKey>? keys = before.Index == 0 ? null :
            [
                .. Changed(Table.Nodes, before.Nodes, now.Nodes), .. Changed(Table.Services, before.Services, now.Services),
                .. Changed(Table.Tasks, before.Tasks, now.Tasks), .. Changed(Table.Revisions, before.Revisions, now.Revisions),
                .. Changed(Table.Clusters, before.Clusters, now.Clusters), .. Changed(Table.Networks, before.Networks, now.Networks),
            ];
            return (new StateChange(now, keys), before);
        }

        private static IEnumerable<ChangedKey> Changed<T>(Table table, SortedMap<T> before, SortedMap<T> now) where T : class =>
            before.Keys.Union(now.Keys)
                .Where(key => !ReferenceEquals(before.GetValueOrDefault(key), now.GetValueOrDefault(key)))
                .Select(key => new ChangedKey(table, key));
    }
}
