namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>Equal tasks that fit nowhere, and may push others out.</summary>
/// <param name="Needed">services that it wants to be near to: it never pushes them out</param>
internal sealed record Preemptor(SpecialNodes Group, Priority Priority, IReadOnlySet<ServiceId> Needed)
{
    /// <summary>The one node that they may go to; null for any.</summary>
    public Candidate? Only { get; init; }

    /// <summary>Queues are enabled.</summary>
    public bool HasQueue { get; init; }
}
