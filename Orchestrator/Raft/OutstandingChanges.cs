using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>Membership changes that are waiting to be applied locally. Used by the node's loop only.</summary>
internal sealed class OutstandingChanges(RaftNodeOptions options)
{
    private readonly List<WaitingChange> _all = [];

    public void Add(NodeRequest.Change change, RaftCore core, long now)
    {
        change.TakenAt = now;
        try
        {
            _all.Add(new WaitingChange(change.Propose(core), change));
        }
        catch (MembershipException e)
        {
            change.Fail(e);
        }
    }

    /// <summary>Resolves the changes up to an applied entry or an installed snapshot.</summary>
    public void Complete(LogPosition applied)
    {
        if (_all.Count == 0)
            return;
        foreach (var (position, change) in _all.Where(waiting => waiting.Position.Index <= applied.Index))
        {
            if (position == applied)
                change.Complete();
            else
                change.Fail(Lost());
        }
        _all.RemoveAll(waiting => waiting.Position.Index <= applied.Index);
    }

    public void Tick(long now)
    {
        foreach (var (_, change) in _all.Where(entry => HasTimedOut(entry, now)))
            change.Fail(TimedOut());
        _all.RemoveAll(entry => entry.Change.IsCancelled || HasTimedOut(entry, now));
    }

    public void FailAll(Exception reason)
    {
        foreach (var (_, change) in _all)
            change.Fail(reason);
        _all.Clear();
    }

    private bool HasTimedOut(WaitingChange waiting, long now) =>
        now - waiting.Change.TakenAt > options.TicksOf(options.ProposalTimeout);

    private MembershipException TimedOut() => new(MembershipFailure.TimedOut,
        $"the membership change was not committed within {options.ProposalTimeout.TotalSeconds:0.#} s, and may still "
        + "take effect: check the list of managers, then try again");

    private static MembershipException Lost() => new(MembershipFailure.LeadershipLost,
        "the leader changed before the membership change was committed: check the list of managers, then try again");

    private readonly record struct WaitingChange(LogPosition Position, NodeRequest.Change Change);
}
