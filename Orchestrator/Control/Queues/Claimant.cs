using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Identical unschedulable tasks that may reclaim capacity from other queues (namespaces).</summary>
/// <param name="Since">when the oldest waiting task of their group began to wait</param>
internal sealed record Claimant(
    Preemptor Preemptor, QueueShare Queue, ImmutableArray<Demand> Demand, DateTimeOffset Since)
{
    /// <summary>Limits the cost of one search for victims.</summary>
    private const int MaxNodes = 100;

    /// <summary>The tasks wait for the capacity of those that they replace, not for their queue's share.</summary>
    public bool IsReplacement { get; init; }

    public GroupNodes Group => Preemptor.Group;

    /// <summary>The nodes that would take a task if other tasks did not reserve their resources.</summary>
    public IEnumerable<Candidate> FullNodes(CandidateTable table) =>
        (Preemptor.OnlyNode is { } only ? [only] : Enumerable.Range(0, table.Count).Select(at => table[at]))
            .Where(LacksOnlyResources);

    /// <summary>Only others' reservations keep the task off the node: queues do not compete for ports.</summary>
    public bool LacksOnlyResources(Candidate node) => (Preemptor.OnlyNode ?? node) == node
        && !NodeFilters.HasResources(Group.Request, node.Usage, node.Capacity)
        && NodeFilters.HasResources(Group.Request, NodeUsage.None, node.Capacity)
        && NodeFilters.Fixed.PassAll(Group, node) && NodeFilters.Group.PassAll(Group, node);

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
