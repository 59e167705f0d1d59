using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>The reference log: every entry that any member committed, applied to a model that never crashes.</summary>
/// <param name="model">A state machine in its initial state.</param>
internal sealed class Ledger(LinearizabilityChecker history, IMachine model)
{
    private readonly List<Line> _lines = [];

    public ulong Count => (ulong)_lines.Count;

    /// <summary>The digest of all committed entries.</summary>
    public ulong Digest => model.Digest;

    /// <summary>The number of committed membership changes.</summary>
    public int Memberships { get; private set; }

    /// <summary>The last committed membership; null before the first change.</summary>
    public Membership? Membership { get; private set; }

    public LogEntry? Entry(ulong index) => index >= 1 && index <= Count ? _lines[(int)index - 1].Entry : null;

    /// <summary>The last index that was certainly committed in this term or an earlier one.</summary>
    public ulong LastBefore(ulong term)
    {
        var index = _lines.Count;
        while (index > 0 && _lines[index - 1].Term > term)
            index--;
        return (ulong)index;
    }

    /// <summary>Called when a member treats the entry as committed.</summary>
    /// <param name="term">The member's term. The entry was committed in it or earlier.</param>
    public void Committed(MemberId by, LogEntry entry, ulong term)
    {
        if (Entry(entry.Index) is { } known)
        {
            SafetyViolation.Unless(known.Term == entry.Term && known.Kind == entry.Kind
                    && known.Payload.Span.SequenceEqual(entry.Payload.Span), "state machine safety",
                () => $"{by} takes {entry} as committed, it was {known}");
            return;
        }
        SafetyViolation.Unless(entry.Index == Count + 1, "nothing is left out", () => $"{by}: {entry} behind {Count}");
        var outcome = model.Apply(entry);
        _lines.Add(new Line(entry, term, model.Digest));
        if (entry.Kind == EntryKind.Membership)
        {
            Membership = MembershipCodec.Decode(entry.Payload.Span);
            Memberships++;
        }
        history.Committed(outcome);
    }

    /// <summary>The process's state must equal the model's state at the same index.</summary>
    public void RequireSame(MemberProcess process)
    {
        var machine = process.Applies.Machine;
        var index = machine.Applied.Index;
        if (index == 0)
            return;
        SafetyViolation.Unless(index <= Count, "only what is committed is applied",
            () => $"{process.Member.Id} applied {machine.Applied}; {Count} are committed");
        var line = _lines[(int)index - 1];
        SafetyViolation.Unless(line.Entry.Term == machine.Applied.Term && line.Digest == machine.Digest,
            "all members have the same state", () => $"{process.Member.Id} at {machine.Applied}, expected {line.Entry.Position}"
                + (line.Digest == machine.Digest ? "" : "; the contents differ"));
    }

    /// <param name="Term">An upper bound on the term in which the entry was committed.</param>
    private readonly record struct Line(LogEntry Entry, ulong Term, ulong Digest);
}
