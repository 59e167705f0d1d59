namespace Orchestrator.Control.Scheduling;

/// <summary>A node's score, cached for all tasks with the same requirements. Lower is better, field by field.</summary>
/// <param name="LoadScore">the fractions of the node's CPU and memory that are reserved after placement, summed, in
/// millionths. Negated for the binpack strategy. For the usage strategy, the node's load after placement.</param>
/// <param name="Tasks">the number of tasks on the node; negated for the binpack strategy</param>
internal readonly record struct NodeRank(int SoftViolations, long LoadScore, int Tasks, ulong TieBreaker)
    : IComparable<NodeRank>
{
    private const double Scale = 1_000_000;

    /// <summary>In the unit of <see cref="LoadScore"/>.</summary>
    public const double OnePercent = Scale / 100;

    public static NodeRank Of(SchedulingRequest request, Candidate candidate)
    {
        if (request.Estimate is { } estimate) // set only for the usage strategy
            return new(request.UnmetSoftCount(candidate.Node), candidate.Load!.ScoreWith(estimate.Size),
                candidate.Allocated.Tasks, candidate.TieBreaker);
        var sign = request.Strategy == SchedulingStrategy.Binpack ? -1 : 1;
        return new(request.UnmetSoftCount(candidate.Node), sign * ShareAfter(request, candidate),
            sign * candidate.Allocated.Tasks, candidate.TieBreaker);
    }

    public int CompareTo(NodeRank other)
    {
        if (SoftViolations != other.SoftViolations)
            return SoftViolations.CompareTo(other.SoftViolations);
        if (LoadScore != other.LoadScore)
            return LoadScore.CompareTo(other.LoadScore);
        return Tasks != other.Tasks ? Tasks.CompareTo(other.Tasks) : TieBreaker.CompareTo(other.TieBreaker);
    }

    /// <summary>As in classic Swarm, only requested resources count. Without any, the task count decides.</summary>
    private static long ShareAfter(SchedulingRequest request, Candidate candidate) =>
        request.ReservesNothing ? 0 : CpuAfter(request, candidate) + MemoryAfter(request, candidate);

    /// <summary>The reserved fraction after placement, in millionths; 0 if the task does not request any.</summary>
    public static long CpuAfter(SchedulingRequest request, Candidate candidate) => ShareOf(
        request.NanoCpus, candidate.Allocated.NanoCpus, candidate.Capacity.NanoCpus);

    public static long MemoryAfter(SchedulingRequest request, Candidate candidate) => ShareOf(
        request.MemoryBytes, candidate.Allocated.MemoryBytes, candidate.Capacity.MemoryBytes);

    private static long ShareOf(long requested, long used, long capacity) =>
        requested == 0 || capacity <= 0 ? 0 : (long)(Scale * (used + requested) / capacity);
}

/// <summary>A node's rank for the next task of one group of identical pending tasks.</summary>
/// <param name="Failures">the service's recent failures on the node; 0 below the threshold</param>
/// <param name="SoftViolations">violated soft constraints and soft affinities</param>
/// <param name="TasksOfService">0 if the strategy ignores it</param>
internal readonly record struct GroupRank(int Failures, int SoftViolations, int TasksOfService, NodeRank CachedRank)
    : IComparable<GroupRank>
{
    public int CompareTo(GroupRank other)
    {
        var order = ComparePenalties(other);
        if (order != 0)
            return order;
        return TasksOfService != other.TasksOfService
            ? TasksOfService.CompareTo(other.TasksOfService)
            : CachedRank.CompareTo(other.CachedRank);
    }

    /// <summary>Compares the criteria that take precedence over spreading across topology domains.</summary>
    public int ComparePenalties(GroupRank other) => Failures != other.Failures
        ? Failures.CompareTo(other.Failures)
        : SoftViolations.CompareTo(other.SoftViolations);
}

/// <summary>The rank of a topology domain of a spread preference, such as a zone.</summary>
internal readonly record struct TopologyRank(GroupRank Best, int Tasks) : IComparable<TopologyRank>
{
    public int CompareTo(TopologyRank other)
    {
        var order = Best.ComparePenalties(other.Best);
        if (order != 0)
            return order;
        return Tasks != other.Tasks ? Tasks.CompareTo(other.Tasks) : Best.CompareTo(other.Best);
    }
}
