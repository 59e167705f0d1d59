using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Queues;

/// <summary>Identical pending tasks that fit on no node, and so claim capacity from the fair-share queues.</summary>
/// <param name="Since">when the oldest waiting task of their group began to wait</param>
internal sealed record Claimant(Preemptor Who, QueueShare Queue, ImmutableArray<Demand> Demand, DateTimeOffset Since)
{
    /// <summary>Nodes whose tasks one search reads.</summary>
    private const int MaxNodes = 100;

    /// <summary>The tasks wait for the capacity of those that they replace, not for their queue's share.</summary>
    public bool IsReplacement { get; init; }

    public GroupNodes Group => Who.Group;

    /// <summary>The nodes that would take a task if other tasks did not reserve their resources.</summary>
    public IEnumerable<Candidate> FullNodes(CandidateTable table) =>
        (Who.OnlyNode is { } only ? [only] : Enumerable.Range(0, table.Count).Select(at => table[at])).Where(IsFull);

    /// <summary>Ports and affinities must already allow the task: queues compete only for resources.</summary>
    public bool IsFull(Candidate node) => (Who.OnlyNode ?? node) == node
        && !NodeFilters.HasResources(Group.Request, node.Usage, node.Capacity)
        && NodeFilters.HasResources(Group.Request, NodeUsage.None, node.Capacity)
        && NodeFilters.Fixed.PassAll(Group, node) && NodeFilters.Group.PassAll(Group, node);

    /// <summary>The part of <see cref="FullNodes"/> that is searched now.</summary>
    /// <param name="period">the time after which the search moves to the next part</param>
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
