using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>A node's reservations, and whether it would accept the pending tasks.</summary>
/// <param name="Capacity">the allocatable resources</param>
/// <param name="Pending">longest pending first, at most <see cref="MaxPendingShown"/></param>
/// <param name="Omitted">the number of entries omitted because of that limit</param>
public sealed record NodeExplanation(
    Node Node, NodeAllocation Allocated, NodeResources Capacity, ImmutableArray<PendingVerdict> Pending, int Omitted)
{
    public const int MaxPendingShown = 1000;

    public static NodeExplanation Of(StateSnapshot state, Node node, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        var explainer = new Explainer(state, now, usage);
        PendingTasks[] pending = [.. PendingTasks.Of(state)];
        return new(
            node, state.AllocatedOn(node.Id), Capacities.Of(node.Description, state.Overcommit),
            [.. pending.Take(MaxPendingShown)
                .Select(tasks => new PendingVerdict(tasks, explainer.VerdictOf(tasks.Revision, node)))],
            Math.Max(0, pending.Length - MaxPendingShown));
    }
}

public sealed record PendingVerdict(PendingTasks Tasks, NodeVerdict Verdict);
