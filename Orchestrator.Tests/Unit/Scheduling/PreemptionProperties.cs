using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>The choice of preemption victims on randomly generated clusters.</summary>
public sealed class PreemptionProperties
{
    [Test]
    public void Preemption_evicts_a_minimal_set_of_lower_priority_tasks_only_when_needed([Seeds(200)] int seed)
    {
        var cluster = new GeneratedCluster(seed) { HasPriorities = true };
        foreach (var state in cluster.Crowded())
        {
            var decision = new Scheduler().Decide(state, cluster.Now, 1);
            var gone = new HashSet<TaskId>(Leaving(state));
            foreach (var plan in decision.Preempted.ToArray())
            {
                Assert.That(plan.Victims, Has.All.Matches<ServiceTask>(victim => victim!.NodeId == plan.Node.Id
                    && victim.Status.State.HoldsResources() && LevelOf(state, victim) < LevelOf(state, plan.For)));
                Assert.That(Priority.Of(state, plan.For).MayPreempt);
                Assert.That(plan.Victims.Select(victim => victim.Id), Has.None.Matches<TaskId>(id => gone.Contains(id)), "told twice to go");
                gone.UnionWith(plan.Victims.Select(victim => victim.Id));
            }
            if (decision.Preempted is [var first, ..])
                AssertMinimal(state, decision, first);
        }
    }

    [Test]
    public void No_task_stays_pending_that_preemption_could_place([Seeds(200)] int seed)
    {
        var cluster = new GeneratedCluster(seed) { HasPriorities = true };
        foreach (var _ in cluster.Crowded())
        {
            cluster.Plane.Converge();
            var state = cluster.Plane.State;
            foreach (var waiting in state.UnscheduledTasks.Where(task => Priority.Of(state, task).MayPreempt))
                Assert.That(state.Nodes.Values.Where(node => GeneratedCluster.Fits(
                    state, waiting, node, other => CanEvict(state, other, waiting))), Is.Empty, waiting.Status.Error);
        }
    }

    /// <summary>Checks only a run's first preemption, which no earlier preemption can affect.</summary>
    private static void AssertMinimal(StateSnapshot state, SchedulingDecision decision, Preempted plan)
    {
        if (decision.Placed.Any(placed => placed.Node.Id == plan.Node.Id))
            return; // Earlier placements of this run use resources that the state does not show.
        var victims = plan.Victims.Select(victim => victim.Id).ToHashSet();
        var leaving = Leaving(state).ToHashSet();
        bool FitsWithout(IReadOnlySet<TaskId> gone) =>
            GeneratedCluster.Fits(state, plan.For, plan.Node, other => gone.Contains(other.Id) || leaving.Contains(other.Id));
        Assert.That(FitsWithout(victims), "they make room");
        Assert.That(state.Nodes.Values.Where(node => IsUntouched(node, state, decision) && GeneratedCluster.Fits(state, plan.For, node)),
            Is.Empty, "it fitted without");
        foreach (var spared in victims)
            Assert.That(FitsWithout(victims.Where(id => id != spared).ToHashSet()), Is.False, "one too many");
    }

    /// <summary>The run placed nothing in the node's zone, and no task on the node is stopping.</summary>
    private static bool IsUntouched(Node node, StateSnapshot state, SchedulingDecision decision) =>
        decision.Placed.All(placed => placed.Node.Spec.Labels["zone"] != node.Spec.Labels["zone"])
        && state.TasksOn(node.Id).Values.All(task => task.Status.State.IsTerminal() || task.Desired <= TaskState.Complete);

    /// <summary>The task and its dependents have lower priority, and the pending task needs none of them.</summary>
    private static bool CanEvict(StateSnapshot state, ServiceTask task, ServiceTask waiting) =>
        LevelOf(state, task) < LevelOf(state, waiting) && !Needs(state, state.SpecOf(waiting), state.SpecOf(task).Name, 0)
        && state.Tasks.Values.Where(other => other.Status.State.HoldsResources()
            && other.Allocation?.Shared.Any(shared => shared.TaskId == task.Id) == true).All(other => CanEvict(state, other, waiting));

    private static bool Needs(StateSnapshot state, ServiceSpec spec, string name, int depth) =>
        spec.Labels.TryGetValue(ServiceOptions.NetworkFrom.Label, out var shared) && depth < 20
        && (shared == name || (state.ServiceNamed(shared) is { } other && Needs(state, other.Spec, name, depth + 1)));

    private static IEnumerable<TaskId> Leaving(StateSnapshot state) => state.Tasks.Values
        .Where(task => task.Desired > TaskState.Complete || task.Eviction is { IsGraceful: false }).Select(task => task.Id);

    private static int LevelOf(StateSnapshot state, ServiceTask task) => Priority.Of(state, task).Level;
}
