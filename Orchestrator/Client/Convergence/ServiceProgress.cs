namespace Orchestrator.Client.Convergence;

/// <summary>How far one slot is.</summary>
/// <param name="Label"><c>2/3</c>, or the node's name for a global service</param>
/// <param name="Reason">why it is not further; "" when nothing is wrong</param>
internal sealed record SlotProgress(string Label, string State, string Reason);

/// <summary>How far a service is.</summary>
/// <param name="Done">slots whose task runs, or has completed and is not started again</param>
internal sealed record ServiceProgress(IReadOnlyList<SlotProgress> Slots, int Done, int Total)
{
    /// <summary>Slots whose task failed and is not started again.</summary>
    public int Failed { get; init; }

    /// <summary>Tasks that still run although the service wants them no more.</summary>
    public int Leaving { get; init; }

    /// <summary>Nothing changes any more by itself.</summary>
    public bool IsSettled => Done + Failed == Total && Leaving == 0;

    /// <summary>What runs may still fail.</summary>
    public bool HasRunning => Slots.Any(slot => slot.State == "running");
}
