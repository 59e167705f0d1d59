namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>A member's state after the last write of a round.</summary>
/// <param name="Text">the whole response; identical on members that agree</param>
internal sealed record ManagerReading(string Text, ImmutableHashSet<string> Keys);

/// <summary>The result of one round.</summary>
/// <param name="Lost">mismatches with the write outcomes that clients received, by member</param>
/// <param name="Differs">the members' states differ</param>
/// <param name="Absence">why no verdict is possible: the group or a member did not recover</param>
internal sealed record RoundVerdict(ImmutableArray<string> Lost, bool Differs, string? Absence)
{
    private const int Examples = 3;

    public bool IsClean => Lost.IsEmpty && !Differs && Absence is null;

    /// <param name="members">null for a member that did not respond</param>
    public static RoundVerdict Of(History history, IReadOnlyCollection<ManagerReading?> members)
    {
        var shown = members.OfType<ManagerReading>().ToArray();
        return new RoundVerdict(
            [
                .. members.SelectMany((member, at) =>
                    member is null ? [] : history.Problems(member.Keys).Select(problem => $"m{at}: {problem}")),
            ],
            shown.DistinctBy(member => member.Text).Count() > 1,
            shown.Length == members.Count
                ? null
                : $"{members.Count - shown.Length} of {members.Count} members do not answer");
    }

    public static RoundVerdict Gone(string why) => new([], false, why);

    public override string ToString() => IsClean ? "clean" : string.Join("; ", ((string?[])
    [
        Lost.IsEmpty ? null : $"{Lost.Length} writes missing at a member ({string.Join(", ", Lost.Take(Examples))})",
        Differs ? "the members' states differ" : null,
        Absence,
    ]).OfType<string>());
}

/// <summary>All rounds with one fault.</summary>
internal sealed record RoundTally(string Fault, ImmutableArray<RoundVerdict> Rounds)
{
    public bool IsClean => Rounds.All(round => round.IsClean);

    public override string ToString() => $"{Fault}: {Rounds.Length} rounds, "
        + $"{Rounds.Count(round => !round.Lost.IsEmpty)} lost acknowledged writes, "
        + $"{Rounds.Count(round => round.Differs)} ended with states that differ, "
        + $"{Rounds.Count(round => round.Absence is not null)} did not come back";
}
