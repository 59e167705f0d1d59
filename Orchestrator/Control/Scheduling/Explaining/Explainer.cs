using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Explains a placement by the scheduler's filters and ranks of all nodes. Pure; not thread-safe.</summary>
public sealed class Explainer
{
    private readonly StateSnapshot _state;
    private readonly CandidateTable _table;
    private readonly SchedulingCycle _cycle;

    /// <param name="now">the end of the window for recent task failures</param>
    public Explainer(StateSnapshot state, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        state = state.AllNamespaces; // all namespaces compete for the nodes
        (_state, _table) = (state, new CandidateTable(state, usage));
        var networks = new CycleNetworks(state, new TaskAddresses(state));
        _cycle = new SchedulingCycle(state, networks, new RankingCache(_table), now, tasks: []);
    }

    /// <summary>Explains the placement of this revision's next task.</summary>
    /// <param name="task">the task whose volumes count; by default the revision's first pending task</param>
    public Explanation Explain(ServiceRevision revision, ServiceTask? task = null)
    {
        var group = ContextFor(revision, task);
        var byFailingFilter = _table.All.ToLookup(candidate => NodeFilters.All.FirstFailing(group, candidate));
        var counts = byFailingFilter.Where(nodes => nodes.Key is not null)
            .ToDictionary(nodes => nodes.Key!, nodes => nodes.Count());
        var ordered = EligibleOrder.Of(group, eligibleNodes: byFailingFilter[null]);
        return new Explanation
        {
            Strategy = group.Request.Strategy,
            SpreadOver = [.. group.Request.SpreadKeys.Select(attribute => attribute.Key)],
            TaskUsage = group.Request.Estimate is { IsMeasured: true, Expected: var used }
                ? new((double)used.Cpu / LoadVector.Core, used.Memory, used.In, used.Out)
                : null,
            Nodes = _table.Count,
            EligibleCount = ordered.Count,
            Tied = CountTied(group, ordered),
            Best = [.. ordered.Take(Explanation.MaxEligibleShown)
                .Select(node => new EligibleNode(node.Candidate.Node, node.ScoreIn(group)))],
            Rejections = [.. UnschedulableReason.ByCount(counts)
                .Select(count => Summarize(group, count.Key, [.. byFailingFilter[count.Key]]))],
            Reason = ordered.Count > 0 ? "" : WhyUnschedulable().Text,
        };

        UnschedulableReason WhyUnschedulable() => group.Locality.Required.IsEmpty
            ? UnschedulableReason.Of(group, counts)
            : group.Locality.ExplainRejection(group, _table);
    }

    public NodeVerdict VerdictOf(ServiceRevision revision, Node node, ServiceTask? task = null)
    {
        var group = ContextFor(revision, task);
        var candidate = _table.Find(node.Key)!;
        if (NodeFilters.All.FirstFailing(group, candidate) is { } filter)
            return RejectionOf(group, filter, candidate);
        return new EligibleNode(node, new EligibleCandidate(candidate, group.RankOf(candidate), []).ScoreIn(group));
    }

    /// <summary>Whether the task's node would accept it as a new task; null if it has no node.</summary>
    public static NodeVerdict? VerdictOf(
        StateSnapshot state, ServiceTask task, DateTimeOffset now, UsageSnapshot? usage = null)
    {
        if (state.Node(task.NodeId) is not { } node
            || state.Revision(task.ServiceId, task.Revision) is not { } revision)
            return null;
        var withoutTask = StateStore.After(state, Transaction.Of(Change.Delete(task)), out _);
        return withoutTask is null ? null : new Explainer(withoutTask, now, usage).VerdictOf(revision, node, task);
    }

    /// <summary>The scheduling context of the revision's task group, which is its identical pending tasks.</summary>
    private TaskGroupContext ContextFor(ServiceRevision revision, ServiceTask? task)
    {
        // A stopped task's resources stay reserved for its replacement, so the next task may use them.
        _cycle.Retained.RestoreUnused();
        _cycle.Retained.Release(revision.ServiceId, static _ => true);
        var group = _cycle.ContextFor(new(revision.ServiceId, revision.Number, revision.Spec, _state));
        if (!_state.HasMounts(revision.Spec))
            return group;
        task ??= _state.TasksOf(revision.ServiceId).Values
            .Where(t => t.Revision == revision.Number && _state.IsUnscheduled(t)).MinBy(t => t.Slot)
            ?? new ServiceTask { Id = default, ServiceId = revision.ServiceId, Revision = revision.Number, Slot = 1 };
        if (!revision.Spec.Mode.IsGlobal || task.PinnedNode is not null)
            group.Locality = _cycle.Volumes.Locate(task);
        return group;
    }

    private static int CountTied(TaskGroupContext group, List<EligibleCandidate> ordered)
    {
        if (group.Request.Strategy != SchedulingStrategy.Random)
            return Math.Min(1, ordered.Count);
        return ordered.TakeWhile(node => node.Rank.SoftViolations == ordered[0].Rank.SoftViolations).Count();
    }

    private static FilterRejections Summarize(TaskGroupContext group, NodeFilter filter, List<Candidate> nodes) => new(
        filter.Name, nodes.Count, filter.Explain(group, nodes.Count),
        UnschedulableReason.DescribeEvents(filter.RequeueOn),
        [.. nodes.Take(Explanation.MaxRejectedShown).Select(node => RejectionOf(group, filter, node))]);

    private static RejectedNode RejectionOf(TaskGroupContext group, NodeFilter filter, Candidate candidate)
    {
        var detail = filter.Detail(group, candidate);
        return new RejectedNode(candidate.Node, filter.Name, detail.Problem, detail.Remedy);
    }
}
