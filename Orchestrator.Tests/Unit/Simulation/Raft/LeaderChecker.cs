using System.Runtime.CompilerServices;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Invariants on leader election and on how soon a leader must step down.</summary>
internal sealed class LeaderChecker(Ledger ledger, MembershipLog memberships, Terms terms)
{
    /// <summary>An election timeout and the grace period.</summary>
    private const int LongestWait = 4 * World.ElectionTicks;

    private readonly Dictionary<ulong, MemberProcess> _leaders = [];
    private readonly ConditionalWeakTable<MemberProcess, Seen> _seen = [];

    public int Count => _leaders.Count;

    public void Observe(MemberProcess process)
    {
        var seen = _seen.GetOrCreateValue(process);
        RequireMonotonic(process, seen);
        var lastBefore = seen.Last ?? process.Member.Disk.Last;
        seen.Last = process.Core.LastPosition;
        if (!process.Leads)
        {
            (seen.LeadsSince, seen.BehindSince) = (null, null);
            return;
        }
        if (seen.LeadsSince is null || seen.Term != seen.LeadsInTerm)
            Begin(process, seen, lastBefore);
        RequireResponsiveDisk(process, seen);
        if (!ReferenceEquals(seen.Membership, process.Core.Membership))
            (seen.Membership, seen.MembershipSince) = (process.Core.Membership, process.Ticks);
        RequireQuorum(process, Math.Max(seen.LeadsSince!.Value, seen.MembershipSince));
    }

    private void RequireMonotonic(MemberProcess process, Seen seen)
    {
        var core = process.Core;
        SafetyViolation.Unless(core.Term >= seen.Term, "terms only grow", () => $"{Name(process)} {seen.Term} -> {core.Term}");
        SafetyViolation.Unless(core.CommitIndex >= seen.Commit, "the commit index never falls",
            () => $"{Name(process)} {seen.Commit} -> {core.CommitIndex}");
        SafetyViolation.Unless(core.AppliedIndex <= core.CommitIndex && core.CommitIndex <= core.LastPosition.Index,
            "applied <= committed <= last",
            () => $"{Name(process)} {core.AppliedIndex}, {core.CommitIndex}, {core.LastPosition.Index}");
        SafetyViolation.Unless(!process.Leads || core.CommitIndex == seen.Commit || core.CommitIndex >= terms.FirstIndex(core.Term),
            "older terms are committed only with an entry of the own", () => $"{Name(process)} {seen.Commit} -> {core.CommitIndex}");
        SafetyViolation.Unless(core.LostData is null, "no healthy disk is called bad", () => $"{Name(process)} {core.LostData}");
        seen.Term = core.Term;
        seen.Commit = core.CommitIndex;
    }

    /// <param name="lastBefore">The end of the log before the input that won the election.</param>
    private void Begin(MemberProcess process, Seen seen, LogPosition lastBefore)
    {
        var core = process.Core;
        seen.LeadsSince = process.Ticks;
        seen.LeadsInTerm = core.Term;
        SafetyViolation.Unless(_leaders.TryAdd(core.Term, process) || _leaders[core.Term] == process,
            "election safety", () => $"{Name(process)} leads in term {core.Term}, as did {Name(_leaders[core.Term])}");
        SafetyViolation.Unless(core.LastPosition.Index >= ledger.LastBefore(core.Term), "leader completeness",
            () => $"{Name(process)} leads term {core.Term} with a log to {core.LastPosition}; {ledger.Count} are committed");
        memberships.TermBegan(core.Term, lastBefore);
        var (id, (_, current, previous)) = (process.Member.Id, memberships.At(lastBefore));
        // A voter whose removal or demotion is still uncommitted may lead: it may be the only one with that entry.
        SafetyViolation.Unless(current.IsVoter(id) || previous.IsVoter(id), "only voters lead", () => Name(process));
        SafetyViolation.Unless(MembershipChecker.Same(current, core.Membership), "a leader has the membership of its log",
            () => $"{Name(process)} at {lastBefore}");
    }

    /// <summary>A leader must step down when the followers have committed the entries of a flush that hangs.</summary>
    private static void RequireResponsiveDisk(MemberProcess process, Seen seen)
    {
        if (process.Flushes.Since is not { } flushing || process.Core.CommitIndex <= process.Core.DurableIndex)
        {
            seen.BehindSince = null;
            return;
        }
        seen.BehindSince ??= process.Ticks;
        var hung = process.Ticks - Math.Max(flushing, seen.BehindSince.Value);
        SafetyViolation.Unless(hung <= LongestWait + 1, "a leader whose disk hangs steps down",
            () => $"{Name(process)} leads term {process.Core.Term}, its flush has been out for {hung} ticks");
    }

    /// <summary>Allows two election timeouts, because the core may check its quorum only once per timeout.</summary>
    /// <param name="since">When the process began to lead the current membership, in its own ticks.</param>
    private static void RequireQuorum(MemberProcess process, long since)
    {
        if (process.Ticks - since <= 2 * World.ElectionTicks)
            return;
        var voters = 0;
        var heard = 0;
        foreach (var member in process.Core.Membership.Members)
        {
            if (!member.IsVoter)
                continue;
            voters++;
            if (member.Id == process.Member.Id
                || (process.Heard.TryGetValue(member.Id, out var at) && process.Ticks - at <= 2 * World.ElectionTicks))
                heard++;
        }
        SafetyViolation.Unless(heard > voters / 2, "a leader without a quorum steps down",
            () => $"{Name(process)} leads term {process.Core.Term} and hears {heard} of {voters}");
    }

    private static string Name(MemberProcess process) => $"member {process.Member.Id}";

    /// <summary>The last observed state of one process.</summary>
    private sealed class Seen
    {
        public ulong Term { get; set; }
        public ulong Commit { get; set; }
        public LogPosition? Last { get; set; }
        public long? LeadsSince { get; set; }
        public long? BehindSince { get; set; }
        public ulong LeadsInTerm { get; set; }
        public Membership? Membership { get; set; }
        public long MembershipSince { get; set; }
    }
}
