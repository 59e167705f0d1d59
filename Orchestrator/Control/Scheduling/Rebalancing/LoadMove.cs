using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>
/// Decides whether the usage strategy moves a running task, like Kubernetes' descheduler. A score is a node's load in
/// millionths, without this task. To ignore spikes, a low estimate of the source's score is compared with a high one of
/// the target's. The scheduler always ranks the target above the source, so no move is worth undoing.
/// </summary>
/// <param name="Freed">the usage on the source of the task and the tasks that move with it</param>
/// <param name="Added">their expected usage on the target</param>
internal readonly record struct LoadMove(LoadVector Freed, LoadVector Added)
{
    /// <summary>A node with this score or more counts as overloaded.</summary>
    public const long HighLoad = 60 * NodeLoad.OnePercent;

    /// <summary>The target must stay this far below the source: more than the usual noise of samples.</summary>
    public const long Margin = 15 * NodeLoad.OnePercent;

    private const long MinLoadDrop = 2 * NodeLoad.OnePercent;

    /// <summary>Whether the source's score drops enough. With many small tasks, half an average one suffices.</summary>
    public static bool JustifiesRestart(long before, long after, int tasks) =>
        before - after >= Math.Min(MinLoadDrop, before / (2 * Math.Max(1, tasks)));

    /// <returns>the reason for a move that lowers the higher of the two loads, or null</returns>
    public string? ReasonToOffload(Candidate source, Candidate target)
    {
        var (before, after) = (source.Load!.LowScoreWith(Freed), source.Load.LowScoreWith(default));
        var targetAfter = target.Load!.HighScoreWith(Added);
        return HasUsableLoad(target) && before - targetAfter >= Margin
            ? $"the load of {Name(source)} is {Percent(before)}%; after the move, {Percent(after)}%, "
                + $"and {Percent(targetAfter)}% on {Name(target)}"
            : null;
    }

    /// <returns>the reason for a move that balances the task counts and overloads no node further, or null</returns>
    public string? ReasonToSpread(GroupNodes group, Candidate source, Candidate target)
    {
        var (onSource, onTarget) = (group.StayingOn(source), group.StayingOn(target));
        var isTargetLessLoaded = onSource > onTarget && HasUsableLoad(source) && HasUsableLoad(target)
            && group.RankOf(source).CachedRank.Share - group.RankOf(target).CachedRank.Share >= Margin;
        return isTargetLessLoaded
            && target.Load!.HighScoreWith(Added) < Math.Max(HighLoad, source.Load!.LowScoreWith(Freed))
            ? $"{onSource + 1} of its tasks on {Name(source)}, {onTarget} on {Name(target)}"
            : null;
    }

    /// <summary>A move waits for a usage sample, as after an election. Agents before 0.3 never send one.</summary>
    private static bool HasUsableLoad(Candidate node) => node.Load!.Reading.Sample is not null
        || !node.Node.Description.Abilities.HasFlag(AgentAbilities.UsageReports);

    private static long Percent(long score) => (score + (NodeLoad.OnePercent / 2)) / NodeLoad.OnePercent;

    private static string Name(Candidate node) => node.Node.Description.Hostname;
}
