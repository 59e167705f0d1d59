using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;

namespace Orchestrator.Control.Queues;

/// <summary>Identical tasks that fit nowhere, and may preempt tasks of other fair-share queues (namespaces).</summary>
/// <param name="Requested">the resources of one task</param>
/// <param name="Since">when the oldest of the tasks began to wait</param>
/// <param name="IsReplacement">in a rolling update: they wait for the old tasks' capacity, not for a fair share</param>
internal sealed record PendingGroup(
    BlockedTasks Tasks, QueueShare Queue, ImmutableArray<ResourceAmount> Requested, DateTimeOffset Since,
    bool IsReplacement)
{
    /// <summary>Limits the cost of one search for victims.</summary>
    private const int MaxNodes = 100;

    public Preemptor Preemptor => Tasks.Preemptor;

    public TaskGroupContext Group => Preemptor.Group;

    /// <summary>The nodes on which a task would fit if other tasks had not reserved the resources.</summary>
    public IEnumerable<Candidate> FullNodes(CandidateTable table) => Preemptor.NodesIn(table).Where(LacksOnlyResources);

    /// <summary>The task would fit without others' reservations. Queues do not compete for host ports.</summary>
    public bool LacksOnlyResources(Candidate node) => Preemptor.MayUse(node)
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
