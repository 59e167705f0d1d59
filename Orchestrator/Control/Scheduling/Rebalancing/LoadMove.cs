using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Decides whether load-aware scheduling moves a running task, like Kubernetes' descheduler. To ignore spikes,
/// a low estimate for the source is compared with a high estimate for the target. The scheduler always ranks a move's
/// target above its source, so it has no reason to move the task back.</summary>
/// <remarks>A score is a node's load in millionths. Both nodes are passed without the moving task.</remarks>
/// <param name="Freed">the usage on the source of the task and the tasks that move with it</param>
/// <param name="Added">their expected usage on the target</param>
internal readonly record struct LoadMove(LoadVector Freed, LoadVector Added)
{
    public const long HighLoad = 60 * NodeLoad.OnePercent;

    /// <summary>The minimum difference between the source's and the target's score. It exceeds sample noise.</summary>
    public const long Margin = 15 * NodeLoad.OnePercent;

    private const long MinLoadDrop = 2 * NodeLoad.OnePercent;

    /// <summary>Whether the source's score drops by 2 percentage points, or by half an average task's load.</summary>
    public static bool JustifiesRestart(long before, long after, int tasks) =>
        before - after >= Math.Min(MinLoadDrop, before / (2 * Math.Max(1, tasks)));

    /// <returns>the reason for a move that lowers the higher of the two loads, or null</returns>
    public string? ReasonToOffload(Candidate source, Candidate target)
    {
        var sourceBefore = source.Load!.LowScoreWith(Freed); // adds the task back
        var sourceAfter = source.Load.LowScoreWith(added: default);
        var targetAfter = target.Load!.HighScoreWith(Added);
        return HasUsableLoad(target) && sourceBefore - targetAfter >= Margin
            ? $"the load of {source.Hostname} is {Percent(sourceBefore)}%; after the move, {Percent(sourceAfter)}%, "
                + $"and {Percent(targetAfter)}% on {target.Hostname}"
            : null;
    }

    /// <returns>the reason for a move that balances the task counts and overloads no node further, or null</returns>
    public string? ReasonToSpread(TaskGroupContext group, Candidate source, Candidate target)
    {
        var (onSource, onTarget) = (group.ActiveTasksOn(source), group.ActiveTasksOn(target));
        if (onSource <= onTarget || !HasUsableLoad(source) || !HasUsableLoad(target))
            return null;
        // The scheduler ranks a node by its load with the task, plus any penalty for the service's replicas there.
        var rankingGap = group.RankOf(source).CachedRank.LoadScore - group.RankOf(target).CachedRank.LoadScore;
        return rankingGap >= Margin
            && target.Load!.HighScoreWith(Added) < Math.Max(HighLoad, source.Load!.LowScoreWith(Freed))
            ? $"{onSource + 1} of its tasks on {source.Hostname}, {onTarget} on {target.Hostname}"
            : null;
    }

    /// <summary>A move waits until the node has a usage sample, which may be missing after an election.</summary>
    private static bool HasUsableLoad(Candidate node) => node.Load!.Predictor.Sample is not null;

    private static long Percent(long score) => (score + (NodeLoad.OnePercent / 2)) / NodeLoad.OnePercent;
}
