using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Judges the move of a task with the usage strategy. The task has been taken off its source node.</summary>
/// <remarks>
/// Either kind of move goes to a node that ranks better than the source, so no move is worth undoing. Relief lowers
/// the higher of the two loads. A move for availability evens the task counts, and creates no hotter node.
/// </remarks>
/// <param name="Freed">what the task and its sharers use on the source</param>
/// <param name="Added">what they may use on the target</param>
internal readonly record struct LoadMove(LoadVector Freed, LoadVector Added)
{
    /// <summary>A node with this score or more is hot.</summary>
    public const long Hot = 60 * NodeLoad.OnePercent;

    /// <summary>The target must stay this far below the source: more than the usual noise of samples.</summary>
    public const long Margin = 15 * NodeLoad.OnePercent;

    private const long MinRelief = 2 * NodeLoad.OnePercent;

    /// <summary>On a node with many small tasks, half of an average task is enough.</summary>
    public static bool IsWorthRestart(long before, long after, int tasks) =>
        before - after >= Math.Min(MinRelief, before / (2 * Math.Max(1, tasks)));

    /// <returns>the reason for the move, or null</returns>
    public string? ForRelief(Candidate source, Candidate target)
    {
        var (before, after) = (source.Load!.LowScoreWith(Freed), source.Load.LowScoreWith(default));
        var arrival = target.Load!.HighScoreWith(Added);
        return IsKnown(target) && before - arrival >= Margin
            ? $"the load of {Name(source)} is {Percent(before)}%; after the move, {Percent(after)}%, "
                + $"and {Percent(arrival)}% on {Name(target)}"
            : null;
    }

    /// <inheritdoc cref="ForRelief"/>
    public string? ForAvailability(SpecialNodes group, Candidate source, Candidate target)
    {
        var (here, there) = (group.StayingOn(source), group.StayingOn(target));
        return here > there && IsKnown(source) && IsKnown(target)
            && group.RankOf(source).Rest.Share - group.RankOf(target).Rest.Share >= Margin
            && target.Load!.HighScoreWith(Added) < Math.Max(Hot, source.Load!.LowScoreWith(Freed))
            ? $"{here + 1} of its tasks on {Name(source)}, {there} on {Name(target)}"
            : null;
    }

    /// <summary>An older agent never sends samples. Other nodes are worth waiting for, as after an election.</summary>
    private static bool IsKnown(Candidate node) => node.Load!.Reading.Sample is not null
        || !node.Node.Description.Abilities.HasFlag(AgentAbilities.UsageReports);

    private static long Percent(long score) => (score + (NodeLoad.OnePercent / 2)) / NodeLoad.OnePercent;

    private static string Name(Candidate node) => node.Node.Description.Hostname;
}
