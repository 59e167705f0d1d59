using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>A group of identical pending tasks that may preempt tasks of other fair-share queues (namespaces) to
/// reclaim capacity.</summary>
/// <param name="Since">when the oldest waiting task of their group began to wait</param>
internal sealed record PendingGroup(
    Preemptor Preemptor, QueueShare Queue, ImmutableArray<ResourceAmount> Requested, DateTimeOffset Since)
{
    /// <summary>Limits the cost of one search for victims.</summary>
    private const int MaxNodes = 100;

    /// <summary>The tasks wait for their predecessors to release capacity, not for their queue's fair share.</summary>
    public bool IsReplacement { get; init; }

    public TaskGroupContext Group => Preemptor.Group;

    /// <summary>The nodes on which a task would fit if other tasks had not reserved the resources.</summary>
    public IEnumerable<Candidate> FullNodes(CandidateTable table) =>
        (Preemptor.OnlyNode is { } only ? [only] : Enumerable.Range(0, table.Count).Select(at => table[at]))
            .Where(LacksOnlyResources);

    /// <summary>The task would fit without others' reservations. Queues do not compete for host ports.</summary>
    public bool LacksOnlyResources(Candidate node) => (Preemptor.OnlyNode ?? node) == node
        && !NodeFilters.HasResources(Group.Request, node.Allocated, node.Capacity)
        && NodeFilters.HasResources(Group.Request, NodeAllocation.None, node.Capacity)
        && NodeFilters.Static.PassAll(Group, node) && NodeFilters.Group.PassAll(Group, node);

    /// <summary>At most <see cref="MaxNodes"/> of <see cref="FullNodes"/>, in a window that rotates.</summary>
    /// <param name="period">the time after which the window advances</param>
    public List<Candidate> NodesToSearch(CandidateTable table, DateTimeOffset now, TimeSpan period, out bool isPartial)
    {
        List<Candidate> all = [.. FullNodes(table)];
        isPartial = all.Count > MaxNodes;
        if (!isPartial)
            return all;
        var first = (int)(now.UtcTicks / period.Ticks * MaxNodes % all.Count);
        return [.. Enumerable.Range(first, MaxNodes).Select(at => all[at % all.Count])];
    }
}
