using Orchestrator.Tests.Integration.Chaos;

namespace Orchestrator.Tests.Integration.Peers;

/// <summary>What a member showed after the last write of a round.</summary>
/// <param name="Text">all of it; the same everywhere when members agree</param>
internal sealed record PeerReading(string Text, ImmutableHashSet<string> Keys);

/// <summary>What became of a group in one round.</summary>
/// <param name="Lost">what does not fit to what the clients were told, by member</param>
/// <param name="Differs">members show different states</param>
/// <param name="Absence">why there is nothing to judge: the group, or a member of it, did not come back</param>
internal sealed record PeerVerdict(ImmutableArray<string> Lost, bool Differs, string? Absence)
{
    private const int Examples = 3;

    public bool IsClean => Lost.IsEmpty && !Differs && Absence is null;

    /// <param name="members">null: gave no answer</param>
    public static PeerVerdict Of(History history, IReadOnlyCollection<PeerReading?> members)
    {
        var shown = members.OfType<PeerReading>().ToArray();
        return new PeerVerdict(
            [
                .. members.SelectMany((member, at) =>
                    member is null ? [] : history.Problems(member.Keys).Select(problem => $"m{at}: {problem}")),
            ],
            shown.DistinctBy(member => member.Text).Count() > 1,
            shown.Length == members.Count
                ? null
                : $"{members.Count - shown.Length} of {members.Count} members do not answer");
    }

    public static PeerVerdict Gone(string why) => new([], false, why);

    public override string ToString() => IsClean ? "clean" : string.Join("; ", ((string?[])
    [
        Lost.IsEmpty ? null : $"{Lost.Length} writes missing at a member ({string.Join(", ", Lost.Take(Examples))})",
        Differs ? "the members' states differ" : null,
        Absence,
    ]).OfType<string>());
}

/// <summary>All rounds with one fault.</summary>
internal sealed record PeerTally(string Fault, ImmutableArray<PeerVerdict> Rounds)
{
    public bool IsClean => Rounds.All(round => round.IsClean);

    public override string ToString() => $"{Fault}: {Rounds.Length} rounds, "
        + $"{Rounds.Count(round => !round.Lost.IsEmpty)} lost acknowledged writes, "
        + $"{Rounds.Count(round => round.Differs)} ended with states that differ, "
        + $"{Rounds.Count(round => round.Absence is not null)} did not come back";
}
