using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Log invariants: log matching, and committed entries are never lost.</summary>
internal sealed class LogChecker(World world, Ledger ledger, MembershipChecker changes, MembershipLog memberships, Terms terms)
{
    private readonly Dictionary<LogPosition, Known> _known = [];

    public void Flushing(MemberProcess process, Flush flush)
    {
        if (flush.Entries.IsDefaultOrEmpty)
            return;
        var disk = process.Member.Disk;
        var first = flush.Entries[0].Index;
        var previous = Previous(disk, first);
        foreach (var entry in flush.Entries)
        {
            RequireLogMatching(process, previous, entry);
            RequireKept(process, disk, entry);
            previous = entry.Position;
        }
        RequireKeptBehind(process, disk, flush.Entries[^1].Index);
    }

    public void Sending(MemberProcess process, Message.Append append)
    {
        var previous = append.Previous;
        foreach (var entry in append.Entries)
        {
            RequireLogMatching(process, previous, entry);
            previous = entry.Position;
            if (entry.Index <= ledger.LastBefore(append.Term))
                SafetyViolation.Unless(ledger.Entry(entry.Index)!.Value.Term == entry.Term, "leader completeness",
                    () => $"{process.Member.Id} in term {append.Term} sends {entry.Position}; "
                        + $"committed is {ledger.Entry(entry.Index)!.Value.Position}");
        }
    }

    public void Committed(MemberProcess process, LogEntry entry)
    {
        ledger.Committed(process.Member.Id, entry, process.Core.Term);
        SafetyViolation.Unless(process.Member.Disk.Holds(entry.Position), "what is applied here is durable here",
            () => $"{process.Member.Id}: {entry.Position}, durable through {process.Member.Disk.Last}");
        if (process.Leads)
            RequireQuorumHolds(process, entry.Position);
    }

    /// <summary>Log matching: equal index and term imply the same entry and, by induction, the same prefix.</summary>
    private void RequireLogMatching(MemberProcess process, LogPosition? previous, LogEntry entry)
    {
        if (!_known.TryGetValue(entry.Position, out var known))
        {
            _known.Add(entry.Position, new Known(entry, previous));
            terms.Appended(entry.Position);
            changes.Appended(process, previous, entry);
            return;
        }
        SafetyViolation.Unless(known.Entry.Kind == entry.Kind && known.Entry.Payload.Span.SequenceEqual(entry.Payload.Span)
            && (previous is null || known.Previous is null || previous == known.Previous), "log matching",
            () => $"{process.Member.Id} has {entry} behind {previous}; elsewhere it is {known.Entry} behind {known.Previous}");
    }

    private void RequireKept(MemberProcess process, SimulatedDisk disk, LogEntry entry)
    {
        if (disk.Entry(entry.Index) is not { } old || old.Term == entry.Term)
            return;
        SafetyViolation.Unless(MayTruncate(process, old.Position), "what is committed is never cut",
            () => $"{process.Member.Id} replaces {old.Position} by {entry.Position}");
    }

    private void RequireKeptBehind(MemberProcess process, SimulatedDisk disk, ulong last)
    {
        if (disk.Entry(last + 1) is { } cut)
            SafetyViolation.Unless(MayTruncate(process, cut.Position), "what is committed is never cut",
                () => $"{process.Member.Id} cuts {cut.Position}");
    }

    /// <summary>
    /// An entry that was committed in a later term may be truncated. A leader of a term in between lacked the entry,
    /// and a member that still follows that leader was not counted in the entry's quorum.
    /// </summary>
    private bool MayTruncate(MemberProcess process, LogPosition position) =>
        ledger.Entry(position.Index)?.Term != position.Term || position.Index > ledger.LastBefore(process.LogTerm);

    /// <summary>
    /// Accepts a quorum of the leader's current or previous membership, because a change may come between the commit
    /// and its observation here.
    /// </summary>
    private void RequireQuorumHolds(MemberProcess process, LogPosition position)
    {
        var (_, now, before) = memberships.At(process.Core.LastPosition);
        SafetyViolation.Unless(QuorumHolds(now, position) || QuorumHolds(before, position),
            "a quorum has what is committed", () => $"{process.Member.Id} commits {position} in term {process.Core.Term}");
    }

    private bool QuorumHolds(Membership membership, LogPosition position)
    {
        var voters = 0;
        var holders = 0;
        foreach (var member in membership.Members)
        {
            if (!member.IsVoter)
                continue;
            voters++;
            holders += world.Find(member.Id)!.Disk.Holds(position) ? 1 : 0;
        }
        return holders > voters / 2;
    }

    private static LogPosition? Previous(SimulatedDisk disk, ulong first)
    {
        if (first == 1)
            return default(LogPosition);
        return disk.Snapshot.Position.Index == first - 1 ? disk.Snapshot.Position : disk.Entry(first - 1)?.Position;
    }

    private sealed record Known(LogEntry Entry, LogPosition? Previous);
}
