namespace Orchestrator.Client.Convergence;

/// <param name="Label"><c>2/3</c>, or the node's name for a global service</param>
/// <param name="Reason">why the slot is stuck; "" if there is no error</param>
internal sealed record SlotProgress(string Label, string State, string Reason);

/// <param name="Done">slots whose task runs, or has completed and is not started again</param>
internal sealed record ServiceProgress(IReadOnlyList<SlotProgress> Slots, int Done, int Total)
{
    /// <summary>Slots whose task failed and is not started again.</summary>
    public int Failed { get; init; }

    /// <summary>Tasks that are no longer desired but have not stopped yet.</summary>
    public int Stopping { get; init; }

    /// <summary>No further change is expected.</summary>
    public bool IsSteady => Done + Failed == Total && Stopping == 0;

    /// <summary>Running tasks may still fail.</summary>
    public bool HasRunning => Slots.Any(slot => slot.State == "running");
}
