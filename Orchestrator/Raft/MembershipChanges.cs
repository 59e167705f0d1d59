using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>The leader's single-member changes. Each call completes once committed and applied locally.</summary>
public sealed class MembershipChanges(RaftNode node)
{
    /// <exception cref="MembershipException">the change failed, or its outcome is unknown</exception>
    public Task AddLearnerAsync(Member member, CancellationToken ct) =>
        node.ChangeAsync(core =>
        {
            if (core.Membership.Find(member.Id) is not null || core.Membership.HasRemoved(member.Id))
                throw ErrorFor(core, ProposeResult.NotAllowed);
            return Submit(core, core.Membership.Add(member.Id, member.Node, member.Address));
        }, ct);

    /// <summary>Makes a learner a voter, if it has nearly caught up.</summary>
    /// <exception cref="MembershipException">the change failed, or its outcome is unknown</exception>
    public Task PromoteAsync(MemberId id, CancellationToken ct) => node.ChangeAsync(core =>
    {
        var learner = RequireMember(core, id);
        var match = core.Progress.FirstOrDefault(peer => peer.Id == id).Match;
        var behind = core.LastPosition.Index - Math.Min(match, core.LastPosition.Index);
        var result = core.ChangeMembership(core.Membership.Promote(id));
        if (result == ProposeResult.NotAllowed && !learner.IsVoter)
            throw new MembershipException(MembershipFailure.NotCaughtUp, $"manager {learner.Node} is {behind} entries "
                + "behind and would delay the other managers: check that it is reachable, and wait until it "
                + "has caught up");
        return RequireAccepted(core, result);
    }, ct);

    /// <summary>Removal is permanent: the host can rejoin only as a new member.</summary>
    /// <param name="force">remove even if the remaining reachable voters do not form a quorum</param>
    /// <exception cref="MembershipException">the change failed, or its outcome is unknown</exception>
    public Task RemoveAsync(MemberId id, bool force, CancellationToken ct) =>
        node.ChangeAsync(core =>
        {
            RequireMember(core, id);
            var next = core.Membership.Remove(id);
            var tolerance = FaultTolerance.Of(next, member => node.IsReachable(member.Id));
            if (tolerance < 0 && !force)
                throw new MembershipException(MembershipFailure.NoQuorumLeft, "the remaining voting managers would "
                    + $"lose quorum, which needs {-tolerance} more to be reachable. Bring the unreachable managers "
                    + "back first, or force the removal if they are permanently lost");
            return Submit(core, next);
        }, ct);

    /// <exception cref="MembershipException">the change failed, or its outcome is unknown</exception>
    public Task ChangeAddressAsync(MemberId id, string address, CancellationToken ct) =>
        node.ChangeAsync(core =>
        {
            RequireMember(core, id);
            return Submit(core, core.Membership.WithAddress(id, address));
        }, ct);

    /// <summary>Completes when another member has become leader.</summary>
    /// <param name="to"><see cref="MemberId.None"/> selects the most up-to-date voter</param>
    /// <exception cref="MembershipException">the transfer was rejected or timed out</exception>
    public async Task TransferLeadershipAsync(MemberId to, CancellationToken ct)
    {
        var before = node.Status;
        await node.CallAsync(core => RequireAccepted(core, core.TransferLeadership(to)), ct);
        if (await node.WaitAsync(HasNewLeader, node.TransferTimeout, ct) == WaitResult.TimedOut)
            throw new MembershipException(MembershipFailure.NotAllowed, "no other manager took over leadership in "
                + "time: check that the other managers are running, reachable and up to date with the Raft log, "
                + "then try again");

        bool HasNewLeader(MemberStatus status) =>
            status.Term > before.Term && !status.Leader.IsNone && status.Leader != before.Self;
    }

    private static Member RequireMember(RaftCore core, MemberId id) =>
        core.Membership.Find(id)
        ?? throw new MembershipException(MembershipFailure.NotAllowed, $"there is no manager with the member id {id}");

    private static LogPosition Submit(RaftCore core, Membership next) =>
        RequireAccepted(core, core.ChangeMembership(next));

    /// <returns>the end of the log, where an accepted membership change now is</returns>
    private static LogPosition RequireAccepted(RaftCore core, ProposeResult result) =>
        result == ProposeResult.Accepted ? core.LastPosition : throw ErrorFor(core, result);

    private static MembershipException ErrorFor(RaftCore core, ProposeResult result) => result switch
    {
        ProposeResult.NoLeader => new MembershipException(MembershipFailure.NotLeader,
            "this manager is not the leader: send the request to the leader" + LeaderText(core)),
        ProposeResult.ChangeInProgress or ProposeResult.Transferring or ProposeResult.Overloaded =>
            new MembershipException(MembershipFailure.ChangeInProgress,
                "another manager membership change is in progress, or the leader was just elected: try again "
                + "in a moment"),
        _ => new MembershipException(MembershipFailure.NotAllowed, "this manager membership change is not allowed: "
            + "only one manager can change at a time, at least one voting manager must remain, and a removed member "
            + "cannot be added again"),
    };

    private static string LeaderText(RaftCore core) =>
        core.Membership.Find(core.Leader) is { } leader
            ? $", which is node {leader.Node} at {leader.Address}"
            : "";
}
