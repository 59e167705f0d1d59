using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>A node that passes all scheduler filters for a group (identical pending tasks), with its rank.</summary>
/// <param name="TasksInDomains">the service's task count in the node's zone, rack etc., per spread preference</param>
internal sealed record EligibleCandidate(Candidate Candidate, GroupRank Rank, ImmutableArray<int> TasksInDomains)
{
    public NodeScore ScoreIn(TaskGroupContext group) => new()
    {
        Failures = Rank.Failures,
        UnmetSoftConstraints = Rank.SoftViolations,
        TasksInDomains = TasksInDomains,
        TasksOfService = Rank.TasksOfService,
        // The binpack strategy negates LoadScore and Tasks.
        ReservedPercent = group.Request.RanksByLoad ? 0 : Math.Abs(Rank.CachedRank.LoadScore) / NodeRank.OnePercent,
        Load = group.Request.RanksByLoad ? LoadOf(Candidate.Load!, group.ActiveTasksOn(Candidate)) : null,
        Tasks = Math.Abs(Rank.CachedRank.Tasks),
    };

    private LoadScore LoadOf(NodeLoad load, int replicas) => new()
    {
        Percent = (double)Rank.CachedRank.LoadScore / NodeLoad.OnePercent,
        CpuPercent = 100.0 * load.Used.Cpu / load.Capacity.Cpu,
        MemoryPercent = 100.0 * load.Used.Memory / load.Capacity.Memory,
        NetworkPercent = 100.0 * load.Used.Network / load.Capacity.Network,
        Replicas = replicas,
        Weight = load.Weight,
        IsEstimate = load.Predictor.Sample is null,
    };
}

/// <summary>Sorts a group's eligible nodes in the scheduler's order of preference.</summary>
internal static class EligibleOrder
{
    public static List<EligibleCandidate> Of(TaskGroupContext group, IEnumerable<Candidate> eligibleNodes)
    {
        var nodes = eligibleNodes.Select(item => new EligibleCandidate(item, group.RankOf(item), []));
        return group.Request.Strategy == SchedulingStrategy.Random
            ? [.. nodes.OrderBy(node => node.Rank.SoftViolations).ThenBy(node => node.Candidate.Index)]
            : SortDomain(group, [.. nodes], nodesWithTasks: group.GroupRanked, level: 0);
    }

    /// <summary>Groups the nodes into topology domains, such as zones, by this level's spread preference. Sorts each
    /// domain, and merges the domains by rank.</summary>
    /// <param name="nodesWithTasks">the nodes whose tasks count for the domain, including ineligible nodes</param>
    private static List<EligibleCandidate> SortDomain(
        TaskGroupContext group, List<EligibleCandidate> nodes, IReadOnlyList<Candidate> nodesWithTasks, int level)
    {
        if (level == group.Request.SpreadKeys.Length)
        {
            nodes.Sort(static (a, b) => a.Rank.CompareTo(b.Rank));
            return nodes;
        }
        string ValueOf(Candidate candidate) => group.Request.SpreadValueOf(candidate.Node, level);
        var nodesByDomain = nodesWithTasks.ToLookup(ValueOf, StringComparer.Ordinal);
        var domains = new PriorityQueue<(Queue<EligibleCandidate> Nodes, int Tasks), TopologyRank>();
        foreach (var eligible in nodes.GroupBy(node => ValueOf(node.Candidate), StringComparer.Ordinal))
        {
            Candidate[] domainNodes = [.. nodesByDomain[eligible.Key]];
            var tasks = domainNodes.Sum(group.TasksOn);
            var counted = eligible.Select(node => node with { TasksInDomains = node.TasksInDomains.Add(tasks) });
            Enqueue(new(SortDomain(group, [.. counted], domainNodes, level + 1)), tasks);
        }
        var merged = new List<EligibleCandidate>(nodes.Count);
        while (domains.TryDequeue(out var best, out _))
        {
            merged.Add(best.Nodes.Dequeue());
            if (best.Nodes.Count > 0)
                Enqueue(best.Nodes, best.Tasks);
        }
        return merged;

        void Enqueue(Queue<EligibleCandidate> domain, int taskCount) =>
            domains.Enqueue((domain, taskCount), new TopologyRank(domain.Peek().Rank, taskCount));
    }
}
