using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>A node that passes all scheduler filters for a group (identical pending tasks), with its rank.</summary>
/// <param name="TasksInBranches">the service's task count in the node's zone, rack etc., per spread preference</param>
internal sealed record FittingCandidate(Candidate Candidate, GroupRank Rank, ImmutableArray<int> TasksInBranches)
{
    public NodeScore ScoreIn(GroupNodes group) => new()
    {
        Failures = Rank.Failures,
        UnmetSoftConstraints = Rank.SoftViolations,
        TasksInDomains = TasksInBranches,
        TasksOfService = Rank.TasksOfService,
        ReservedPercent = group.Request.Demand is null ? Math.Abs(Rank.CachedRank.Share) / NodeRank.OnePercent : 0,
        Load = group.Request.Demand is null ? null : LoadOf(Candidate.Load!, group.StayingOn(Candidate)),
        Tasks = Math.Abs(Rank.CachedRank.Tasks),
    };

    private LoadScore LoadOf(NodeLoad load, int replicas) => new()
    {
        Percent = (double)Rank.CachedRank.Share / NodeLoad.OnePercent,
        CpuPercent = 100.0 * load.Used.Cpu / load.Capacity.Cpu,
        MemoryPercent = 100.0 * load.Used.Memory / load.Capacity.Memory,
        NetworkPercent = 100.0 * load.Used.Network / load.Capacity.Network,
        Replicas = replicas,
        Weight = load.Weight,
        IsEstimate = load.Reading.Sample is null,
    };
}

/// <summary>Sorts a group's eligible nodes in the scheduler's order of preference.</summary>
internal static class FittingOrder
{
    public static List<FittingCandidate> Of(GroupNodes group, IEnumerable<Candidate> fitting)
    {
        var nodes = fitting.Select(item => new FittingCandidate(item, group.RankOf(item), []));
        return group.Request.Strategy == SchedulingStrategy.Random
            ? [.. nodes.OrderBy(node => node.Rank.SoftViolations).ThenBy(node => node.Candidate.Index)]
            : SortBranch(group, [.. nodes], group.GroupRanked, 0);
    }

    /// <summary>Groups the nodes into branches (such as zones) by this level's spread preference, sorts each branch,
    /// and merges the branches by rank.</summary>
    /// <param name="nodesWithTasks">the nodes whose tasks count for the branch, including ineligible nodes</param>
    private static List<FittingCandidate> SortBranch(
        GroupNodes group, List<FittingCandidate> nodes, IReadOnlyList<Candidate> nodesWithTasks, int level)
    {
        if (level == group.Request.SpreadKeys.Length)
        {
            nodes.Sort(static (a, b) => a.Rank.CompareTo(b.Rank));
            return nodes;
        }
        string ValueOf(Candidate candidate) => group.Request.SpreadValueOf(candidate.Node, level);
        var nodesByBranch = nodesWithTasks.ToLookup(ValueOf, StringComparer.Ordinal);
        var branches = new PriorityQueue<(Queue<FittingCandidate> Nodes, int Tasks), BranchRank>();
        foreach (var eligible in nodes.GroupBy(node => ValueOf(node.Candidate), StringComparer.Ordinal))
        {
            Candidate[] branchNodes = [.. nodesByBranch[eligible.Key]];
            var tasks = branchNodes.Sum(group.TasksOn);
            var counted = eligible.Select(node => node with { TasksInBranches = node.TasksInBranches.Add(tasks) });
            Enqueue(new(SortBranch(group, [.. counted], branchNodes, level + 1)), tasks);
        }
        var merged = new List<FittingCandidate>(nodes.Count);
        while (branches.TryDequeue(out var best, out _))
        {
            merged.Add(best.Nodes.Dequeue());
            if (best.Nodes.Count > 0)
                Enqueue(best.Nodes, best.Tasks);
        }
        return merged;

        void Enqueue(Queue<FittingCandidate> branch, int taskCount) =>
            branches.Enqueue((branch, taskCount), new BranchRank(branch.Peek().Rank, taskCount));
    }
}
