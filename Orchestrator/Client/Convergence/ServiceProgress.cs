namespace Orchestrator.Client.Convergence;

/// <param name="Label"><c>2/3</c>, or the node's name for a global service</param>
/// <param name="Reason">why the slot is stuck; "" if there is no error</param>
internal sealed record SlotProgress(string Label, string State, string Reason);

/// <param name="Done">slots whose task runs, or has completed and is not started again</param>
internal sealed record ServiceProgress(IReadOnlyList<SlotProgress> Slots, int Done, int Total)
{
    public int Stopping { get; init; }

    /// <summary>Running tasks may still fail.</summary>
    public bool HasRunning => Slots.Any(slot => slot.State == "running");
}
