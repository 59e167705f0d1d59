namespace Orchestrator.Client.Convergence;

internal sealed record ObservedTask(int Slot, string NodeId, string State, string DesiredState)
{
    private static readonly string[] Lifecycle =
    [
        "new", "allocated", "pending", "assigned", "accepted", "preparing", "ready", "starting", "running", "complete",
        "shutdown", "failed", "rejected",
    ];

    /// <summary>Why the task is not running; "" if there is no error.</summary>
    public string Reason { get; init; } = "";

    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>The managers want the task to run. For a job's task, the desired state is "complete".</summary>
    public bool ShouldRun => Rank(DesiredState) >= 0 && Rank(DesiredState) <= Rank("complete");

    public bool IsUnfinished => Rank(State) >= 0 && !HasFinished;

    public bool HasFinished => Rank(State) > Rank("running");

    /// <summary>The task has finished by itself, and was not shut down.</summary>
    public bool HasExited => State is "complete" or "failed" or "rejected";

    /// <summary>The state's position in the task lifecycle; −1 for states that no longer count.</summary>
    public static int Rank(string state) => Array.IndexOf(Lifecycle, state);
}
