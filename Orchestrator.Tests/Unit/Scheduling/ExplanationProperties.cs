using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Explanations agree with the scheduler's decisions on randomly generated clusters.</summary>
public sealed class ExplanationProperties
{
    /// <summary>Checks each group of pending tasks in isolation.</summary>
    [Test]
    public void An_explanation_agrees_with_the_decision([Seeds(200)] int seed)
    {
        var cluster = new GeneratedCluster(seed);
        foreach (var state in cluster.Decisions())
            foreach (var waiting in PendingTasks.Of(state).ToArray())
                Check(cluster, Alone(state, waiting), waiting.Revision);
    }

    [Test]
    public void Each_task_of_a_group_is_placed_on_a_top_ranked_node_of_its_explanation([Seeds(100)] int seed)
    {
        var cluster = new GeneratedCluster(seed) { UsesRandom = false };
        for (var round = 0; round < 3; round++)
        {
            var id = cluster.AddServiceAlone();
            while (Check(cluster, cluster.Plane.State, cluster.Plane.State.Revision(id, 1)!) is var (task, node, grant))
                cluster.Plane.Apply(Change.Update(task with
                {
                    NodeId = node.Id, Allocation = grant, Status = task.Status with { State = TaskState.Assigned },
                }));
            cluster.Disturb();
        }
    }

    /// <returns>Null if no task is pending or the next task fits on no node.</returns>
    private static Placed? Check(GeneratedCluster cluster, StateSnapshot state, ServiceRevision revision)
    {
        if (!state.HasUnscheduledTasks)
            return null;
        var decision = new Scheduler().Decide(state, cluster.Now, seed: 1);
        var explanation = new Explainer(state, cluster.Now).Explain(revision);
        Assert.That(explanation.EligibleCount + explanation.Rejections.Sum(refusals => refusals.Nodes), Is.EqualTo(state.Nodes.Count));
        Assert.That(explanation.Best, Has.Length.EqualTo(explanation.EligibleCount));
        var firstTask = state.UnscheduledTasks.MinBy(task => task.Slot)!;
        foreach (var verdict in explanation.Best.Concat<NodeVerdict>(explanation.Rejections.SelectMany(refusals => refusals.Shown)))
            Assert.That(new Explainer(state, cluster.Now).VerdictOf(revision, verdict.Node).GetType(), Is.EqualTo(verdict.GetType()));
        foreach (var refusing in explanation.Rejections.SelectMany(refusals => refusals.Shown))
            Assert.That(refusing.Detail.Length * refusing.Remedy.Length, Is.Not.Zero);
        if (decision.Placed.FirstOrDefault(placed => placed.Task.Id == firstTask.Id) is { } first)
        {
            Assert.That(explanation.Best.Take(explanation.Tied).Select(fitting => fitting.Node.Id), Does.Contain(first.Node.Id),
                () => cluster.Describe(revision.ServiceId));
            Assert.That(explanation.Reason, Is.Empty);
            return first;
        }
        Assert.That(explanation.EligibleCount, Is.Zero);
        Assert.That(decision.Refused.Single(refused => refused.Task.Id == firstTask.Id).Reason, Is.EqualTo(explanation.Reason));
        Assert.That(explanation.Reason, Does.StartWith(
            $"no suitable node ({string.Join("; ", explanation.Rejections.Select(refusals => refusals.Summary))}); retried when "));
        return null;
    }

    /// <summary>The state without the pending tasks of other groups.</summary>
    private static StateSnapshot Alone(StateSnapshot state, PendingTasks group)
    {
        var others = state.UnscheduledTasks
            .Where(task => task.ServiceId != group.Revision.ServiceId || task.Revision != group.Revision.Number)
            .Select(Change.Delete);
        return StateStore.After(state, new Transaction { Changes = [.. others] }, out _)!;
    }
}
