namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>A group of identical unplaceable tasks that may preempt others.</summary>
/// <param name="Needed">services that the group must be colocated with, and therefore never preempts</param>
internal sealed record Preemptor(TaskGroupContext Group, Priority Priority, IReadOnlySet<ServiceId> Needed)
{
    /// <summary>The only node that the tasks may run on; null for any.</summary>
    public Candidate? OnlyNode { get; init; }

    public bool AreQueuesEnabled { get; init; }

    public bool MayUse(Candidate node) => OnlyNode is null || OnlyNode == node;

    public Candidate[] NodesIn(CandidateTable table) => OnlyNode is null ? table.All : [OnlyNode];
}
