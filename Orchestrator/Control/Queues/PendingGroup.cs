using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Identical pending tasks that may preempt tasks of other fair-share queues (namespaces).</summary>
/// <param name="Preemptor">the tasks' priority and placement requirements</param>
/// <param name="Since">when the oldest of the tasks began to wait</param>
internal sealed record PendingGroup(
    Preemptor Preemptor, QueueShare Queue, ImmutableArray<ResourceAmount> Requested, DateTimeOffset Since)
{
    /// <summary>Limits the cost of one search for victims.</summary>
    private const int MaxNodes = 100;

    /// <summary>True in a rolling update: the tasks wait for the old tasks' capacity, not for a fair share.</summary>
    public bool IsReplacement { get; init; }

    public TaskGroupContext Group => Preemptor.Group;

    /// <summary>The nodes on which a task would fit if other tasks had not reserved the resources.</summary>
    public IEnumerable<Candidate> FullNodes(CandidateTable table) =>
        (Preemptor.OnlyNode is { } pinnedNode ? [pinnedNode] : Enumerable.Range(0, table.Count).Select(at => table[at]))
            .Where(LacksOnlyResources);

    /// <summary>The task would fit without others' reservations. Queues do not compete for host ports.</summary>
    public bool LacksOnlyResources(Candidate node) => (Preemptor.OnlyNode is null || Preemptor.OnlyNode == node)
        && !NodeFilters.HasResources(Group.Request, node.Allocated, node.Capacity)
        && NodeFilters.HasResources(Group.Request, NodeAllocation.None, node.Capacity)
        && NodeFilters.Static.PassAll(Group, node) // filters on the node's own properties
        && NodeFilters.Group.PassAll(Group, node); // filters that depend on where the group's other tasks run

    /// <summary>At most <see cref="MaxNodes"/> of <see cref="FullNodes"/>: a window that moves each period.</summary>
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
