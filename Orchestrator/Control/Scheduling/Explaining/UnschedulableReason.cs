namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Why a task is unschedulable, in one line, like Kubernetes' FailedScheduling event.</summary>
/// <param name="RequeueOn">the events after which the scheduler retries the task</param>
internal sealed record UnschedulableReason(string Text, RequeueEvents RequeueOn)
{
    private static readonly (RequeueEvents Event, string Verb)[] TaskVerbs =
        [(RequeueEvents.TaskEnds, "ends"), (RequeueEvents.TaskPlaced, "is placed")];

    private static readonly (RequeueEvents Event, string Verb)[] NodeVerbs =
    [
        (RequeueEvents.NodeReady, "becomes ready"), (RequeueEvents.Capacity, "gains capacity"),
        (RequeueEvents.NodeLabels, "changes its labels or attributes"),
        (RequeueEvents.NodeContent, "gets an image or a plugin"),
        (RequeueEvents.NodeNetworks, "is ready for networks"), (RequeueEvents.Volumes, "gets the volume"),
    ];

    /// <summary>Counts the nodes by the first filter that rejects them for a group of identical tasks.</summary>
    public static UnschedulableReason Of(TaskGroupContext group, CandidateTable table)
    {
        var counts = new Dictionary<NodeFilter, int>();
        foreach (var candidate in table.All)
            if (NodeFilters.All.FirstFailing(group, candidate) is { } filter)
                counts.Entry(filter)++;
        return Of(group, counts);
    }

    /// <param name="counts">rejected nodes per filter; empty if the cluster has no nodes</param>
    public static UnschedulableReason Of(TaskGroupContext group, IReadOnlyDictionary<NodeFilter, int> counts)
    {
        if (counts.Count == 0)
            return new("no suitable node (the cluster has no nodes); retried when a node joins", RequeueEvents.All);
        var reasons = ByCount(counts).Select(count => count.Key.Explain(group, count.Value));
        var requeueOn = counts.Keys.Aggregate(RequeueEvents.None, (all, filter) => all | filter.RequeueOn);
        return WithRetryHint($"no suitable node ({string.Join("; ", reasons)})", requeueOn);
    }

    /// <param name="node">null if the node was removed</param>
    public static UnschedulableReason ForPinnedTask(TaskGroupContext group, Candidate? node)
    {
        if (node is null)
            return new("the task's node was removed", RequeueEvents.NodeReady);
        var filter = NodeFilters.All.FirstFailing(group, node)!;
        return WithRetryHint(
            $"node {node.Hostname} cannot take the task ({filter.Detail(group, node).Problem})", filter.RequeueOn);
    }

    public static IEnumerable<KeyValuePair<NodeFilter, int>> ByCount(IReadOnlyDictionary<NodeFilter, int> counts) =>
        counts.OrderByDescending(count => count.Value).ThenBy(count => count.Key.Name, StringComparer.Ordinal);

    /// <summary>For example: <c>a task ends, or a node gains capacity</c>.</summary>
    public static string DescribeEvents(RequeueEvents requeueOn) => string.Join(", or ",
        new[] { Sentence("a task", TaskVerbs, requeueOn), Sentence("a node", NodeVerbs, requeueOn) }.OfType<string>());

    private static UnschedulableReason WithRetryHint(string text, RequeueEvents requeueOn) =>
        new(requeueOn == RequeueEvents.None ? text : $"{text}; retried when {DescribeEvents(requeueOn)}", requeueOn);

    private static string? Sentence(string subject, (RequeueEvents Event, string Verb)[] verbs, RequeueEvents requeueOn)
    {
        string[] matching = [.. verbs.Where(verb => requeueOn.HasFlag(verb.Event)).Select(verb => verb.Verb)];
        return matching.Length switch
        {
            0 => null,
            1 => $"{subject} {matching[0]}",
            _ => $"{subject} {string.Join(", ", matching[..^1])} or {matching[^1]}",
        };
    }
}
