namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Decides whether rebalancing moves a task. Compares the source and target nodes as if the task were on
/// neither. The first criterion that differs decides, in the scheduler's order: soft constraints, placement
/// preferences, the service's task count, and resource reservations.</summary>
/// <remarks>Because the task itself is not counted, it moves only if the real task counts differ by at least two.
/// Moving it back is then never better. Other services do not affect a service's own criteria, so rebalancing
/// terminates. The messages show the real counts, so they add 1 on the source.</remarks>
internal static class MoveReason
{
    /// <summary>A move restarts the task, so it must lower the reserved fraction of a node by more than this.</summary>
    private const long MinShareGain = 50_000; // in millionths, which is 5%

    /// <summary>Compares the service's recent failures, its soft constraints and its placement preferences.</summary>
    /// <param name="domains">task counts per topology domain, such as a zone; one level per preference</param>
    /// <param name="reason">the reason for the move; null if the task should stay</param>
    /// <returns>false if the nodes tie, so that the strategy's own criteria decide</returns>
    public static bool TryDecideByPreferences(
        TaskGroupContext group, TopologyCounts domains, Candidate source, Candidate target, out string? reason)
    {
        reason = null;
        var (from, to) = (group.RankOf(source), group.RankOf(target));
        if (to.Failures > 0 || to.SoftViolations > from.SoftViolations)
            return true;
        var softGain = group.Request.UnmetSoftCount(source.Node) - group.Request.UnmetSoftCount(target.Node);
        if (softGain > 0)
            reason = "the target node meets more of the service's soft constraints";
        if (softGain != 0)
            return true;
        var (atSource, atTarget) = (domains.Of(source), domains.Of(target));
        for (var level = domains.FirstDifferentLevel(source, target); level < atSource.Length; level++)
        {
            if (atSource[level] > atTarget[level])
                reason = $"{atSource[level] + 1} of its tasks in {group.Request.SpreadKeys[level].Key} "
                    + $"{LabelValue(group, source, level)}, {atTarget[level]} in {LabelValue(group, target, level)}";
            if (atSource[level] != atTarget[level])
                return true;
        }
        return false;
    }

    /// <summary>The criteria of the spread strategy: the service's task count, then the reservations.</summary>
    /// <param name="hasDependents">other tasks move with this one, so the effect on the reservations is unknown</param>
    /// <returns>the reason for the move; null if the task should stay</returns>
    public static string? BySpread(TaskGroupContext group, Candidate source, Candidate target, bool hasDependents)
    {
        var (onSource, onTarget) = (group.RankOf(source).TasksOfService, group.RankOf(target).TasksOfService);
        if (onSource > onTarget)
            return $"{onSource + 1} of its tasks on {source.Hostname}, {onTarget} on {target.Hostname}";
        return onSource < onTarget || hasDependents ? null : ByReservations(group.Request, source, target);
    }

    private static string? ByReservations(SchedulingRequest request, Candidate source, Candidate target)
    {
        if (request is { NanoCpus: 0, MemoryBytes: 0 })
            return source.Allocated.Tasks <= target.Allocated.Tasks ? null
                : $"{source.Allocated.Tasks + 1} tasks of all services on {source.Hostname}, "
                    + $"{target.Allocated.Tasks} on {target.Hostname}";
        var (cpu, targetCpu) = (NodeRank.CpuAfter(request, source), NodeRank.CpuAfter(request, target));
        var (memory, targetMemory) = (NodeRank.MemoryAfter(request, source), NodeRank.MemoryAfter(request, target));
        if ((request.NanoCpus > 0 && cpu - targetCpu <= MinShareGain)
            || (request.MemoryBytes > 0 && memory - targetMemory <= MinShareGain))
            return null;
        return request.NanoCpus > 0
            ? $"{cpu / NodeRank.OnePercent:0}% of {source.Hostname}'s CPUs are reserved; after the move, "
                + $"{targetCpu / NodeRank.OnePercent:0}% of {target.Hostname}'s"
            : $"{memory / NodeRank.OnePercent:0}% of {source.Hostname}'s memory is reserved; after the move, "
                + $"{targetMemory / NodeRank.OnePercent:0}% of {target.Hostname}'s";
    }

    private static string LabelValue(TaskGroupContext group, Candidate candidate, int level) =>
        group.Request.SpreadKeys[level].ValueOf(candidate.Node) is { Length: > 0 } value ? value : "(none)";
}
