using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Checks that a member sends a message only after the state that it implies is durable.</summary>
internal sealed class DurabilityChecker
{
    private readonly Dictionary<(MemberId Voter, ulong Term), MemberId> _votes = [];

    public static void Flushing(MemberProcess process, Flush flush)
    {
        if (flush.HardState is not { } next)
            return;
        var old = process.Member.Disk.HardState;
        SafetyViolation.Unless(next.Term > old.Term || (next.Term == old.Term && (old.Vote.IsNone || old.Vote == next.Vote)),
            "hard state only grows", () => $"{process.Member.Id} {old} -> {next}");
    }

    /// <summary>Records every vote that was ever durable.</summary>
    public void Flushed(SimulatedMember member)
    {
        var (term, vote) = member.Disk.HardState;
        if (vote.IsNone)
            return;
        SafetyViolation.Unless(_votes.TryAdd((member.Id, term), vote) || _votes[(member.Id, term)] == vote,
            "one vote a term", () => $"{member.Id} in term {term}: {_votes[(member.Id, term)]}, then {vote}");
    }

    public void Sending(MemberProcess process, Message message)
    {
        var member = process.Member;
        SafetyViolation.Unless(message.From == member.Id && message.To != member.Id, "members speak for themselves",
            () => $"{member.Id} sends {message}");
        // Pre-vote messages promise nothing.
        if (message is Message.PreVote or Message.PreVoteReply)
            return;
        Flushed(member);
        RequireDurable(message, message.Term <= member.Disk.HardState.Term);
        switch (message)
        {
            case Message.Vote:
                RequireDurable(message, Voted(member.Id, message.Term, member.Id));
                break;
            case Message.VoteReply { Granted: true }:
                RequireDurable(message, Voted(member.Id, message.Term, message.To));
                break;
            case Message.AppendReply { Accepted: true } reply:
                RequireDurable(message, member.Disk.Holds(reply.Match));
                break;
            // An "Installed" reply is only a hint about where log replication may resume.
            case Message.SnapshotReply { Installed: false } reply:
                RequireDurable(message, member.Disk.Received(reply.Position) >= reply.Next);
                break;
        }
    }

    private bool Voted(MemberId voter, ulong term, MemberId candidate) =>
        _votes.TryGetValue((voter, term), out var vote) && vote == candidate;

    private static void RequireDurable(Message message, bool isDurable) =>
        SafetyViolation.Unless(isDurable, "durable before sent", () => $"{message}");
}
