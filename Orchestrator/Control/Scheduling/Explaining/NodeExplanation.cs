using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>A node's reservations, and whether it would accept the pending tasks.</summary>
/// <param name="Capacity">the allocatable resources</param>
/// <param name="Waiting">longest pending first, at most <see cref="MaxWaitingShown"/></param>
/// <param name="Omitted">the number of entries omitted because of that limit</param>
public sealed record NodeExplanation(
    Node Node, NodeUsage Usage, NodeResources Capacity, ImmutableArray<WaitingVerdict> Waiting, int Omitted)
{
    public const int MaxWaitingShown = 1000;

    public static NodeExplanation Of(StateSnapshot state, Node node, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        var explainer = new Explainer(state, now, usage);
        WaitingTasks[] waiting = [.. WaitingTasks.Of(state)];
        return new(
            node, state.UsageOf(node.Id), Capacities.Of(node.Description, state.Cluster?.Spec.Overcommit ?? 0),
            [.. waiting.Take(MaxWaitingShown)
                .Select(tasks => new WaitingVerdict(tasks, explainer.VerdictOf(tasks.Revision, node)))],
            Math.Max(0, waiting.Length - MaxWaitingShown));
    }
}

public sealed record WaitingVerdict(WaitingTasks Tasks, NodeVerdict Verdict);
