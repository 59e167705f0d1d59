using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>
/// The membership at every log position, from the changes that leaders have accepted. It includes entries that are only
/// in a leader's memory, and reads no membership from a Raft core.
/// </summary>
internal sealed class MembershipLog(Membership first)
{
    /// <summary>By term: the membership that its leader began with, and then that leader's changes.</summary>
    private readonly Dictionary<ulong, List<Step>> _byTerm = new() { [0] = [new(0, first, first)] };

    /// <param name="last">The end of the leader's log before its first entry.</param>
    public void TermBegan(ulong term, LogPosition last) => _byTerm.Add(term, [At(last)]);

    public void Accepted(LogPosition position, Membership next) =>
        _byTerm[position.Term].Add(new(position.Index, next, At(position).Current));

    /// <summary>The last change in a log that ends at this position.</summary>
    public Step At(LogPosition position) => _byTerm[position.Term].Last(step => step.Index <= position.Index);

    /// <param name="Previous">The membership that the change replaced.</param>
    public sealed record Step(ulong Index, Membership Current, Membership Previous);
}
