using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>Begins and ends this member's periods of leadership. Used by the node's loop only.</summary>
internal sealed class LeadershipTracker
{
    private readonly List<Task> _endings = [];

    public Leadership? Current { get; private set; }

    /// <summary>Begins a leadership when the leader applies its term's no-op entry, after all earlier ones.</summary>
    public void Begin(LogEntry applied, RaftCore core)
    {
        var isOfThisTerm = applied.Term == core.Term && core.Role == RaftRole.Leader;
        if (Current is null && isOfThisTerm && applied.Kind == EntryKind.Empty)
            Current = new Leadership(applied.Term);
    }

    public void EndIfSteppedDown(RaftCore core)
    {
        if (Current is not { } current || (core.Role == RaftRole.Leader && core.Term == current.Term))
            return;
        current.EndReason = core.LastStepDown switch
        {
            StepDownCause.HigherTerm => "another manager has started an election",
            StepDownCause.NoQuorum => "a quorum of managers has not responded",
            StepDownCause.SlowDisk => "its disk has stalled, while those of the other managers have not",
            StepDownCause.StalledCommit => "it has stopped committing, although a quorum can store its entries",
            StepDownCause.UnreadableSnapshot => "it cannot read its snapshot",
            StepDownCause.NoLongerVoter => "it was demoted or removed",
            StepDownCause.LostData => "its disk has lost data",
        };
        End();
    }

    public void End()
    {
        if (Current is not { } current)
            return;
        Current = null;
        _endings.RemoveAll(ending => ending.IsCompleted);
        _endings.Add(current.EndAsync());
    }

    /// <summary>Completes when the cancellation callbacks of all ended leaderships have run.</summary>
    public Task EndedAsync() => Task.WhenAll(_endings);
}
