namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Why a task is unschedulable, in one line, like Kubernetes' FailedScheduling event.</summary>
/// <param name="Wakes">the events after which the scheduler retries the task</param>
internal sealed record RefusalReason(string Text, WakeEvents Wakes)
{
    private static readonly (WakeEvents Event, string Verb)[] TaskVerbs =
        [(WakeEvents.TaskEnds, "ends"), (WakeEvents.TaskPlaced, "is placed")];

    private static readonly (WakeEvents Event, string Verb)[] NodeVerbs =
    [
        (WakeEvents.NodeReady, "becomes ready"), (WakeEvents.Capacity, "gains capacity"),
        (WakeEvents.NodeLabels, "changes its labels or attributes"),
        (WakeEvents.NodeContent, "gets an image or a plugin"),
        (WakeEvents.NodeNetworks, "is ready for networks"), (WakeEvents.Volumes, "gets the volume"),
    ];

    /// <summary>Counts the nodes by the first filter that rejects them for a group of identical tasks.</summary>
    public static RefusalReason Of(GroupNodes group, CandidateTable table)
    {
        var counts = new Dictionary<NodeFilter, int>();
        foreach (var candidate in table.All)
            if (NodeFilters.All.FirstFailing(group, candidate) is { } filter)
                counts[filter] = counts.GetValueOrDefault(filter) + 1;
        return Of(group, counts);
    }

    /// <param name="counts">rejected nodes per filter; empty if the cluster has no nodes</param>
    public static RefusalReason Of(GroupNodes group, IReadOnlyDictionary<NodeFilter, int> counts)
    {
        if (counts.Count == 0)
            return new("no suitable node (the cluster has no nodes); retried when a node joins", WakeEvents.All);
        var reasons = ByCount(counts).Select(count => count.Key.Explain(group, count.Value));
        var wakes = counts.Keys.Aggregate(WakeEvents.None, (all, filter) => all | filter.Wakes);
        var retry = wakes == WakeEvents.None ? "" : $"; retried when {DescribeWakes(wakes)}";
        return new($"no suitable node ({string.Join("; ", reasons)}){retry}", wakes);
    }

    /// <param name="node">null if the node was removed</param>
    public static RefusalReason ForPinnedTask(GroupNodes group, Candidate? node)
    {
        if (node is null)
            return new("the task's node was removed", WakeEvents.NodeReady);
        var filter = NodeFilters.All.FirstFailing(group, node)!;
        var retry = filter.Wakes == WakeEvents.None ? "" : $"; retried when {DescribeWakes(filter.Wakes)}";
        return new(
            $"node {node.Node.Description.Hostname} cannot take the task ({filter.Detail(group, node).Problem}){retry}",
            filter.Wakes);
    }

    public static IEnumerable<KeyValuePair<NodeFilter, int>> ByCount(IReadOnlyDictionary<NodeFilter, int> counts) =>
        counts.OrderByDescending(count => count.Value).ThenBy(count => count.Key.Name, StringComparer.Ordinal);

    /// <summary>For example: <c>a task ends, or a node gains capacity</c>.</summary>
    public static string DescribeWakes(WakeEvents wakes) => string.Join(", or ",
        new[] { Sentence("a task", TaskVerbs, wakes), Sentence("a node", NodeVerbs, wakes) }.OfType<string>());

    private static string? Sentence(string subject, (WakeEvents Event, string Verb)[] verbs, WakeEvents wakes)
    {
        string[] matching = [.. verbs.Where(verb => wakes.HasFlag(verb.Event)).Select(verb => verb.Verb)];
        return matching.Length switch
        {
            0 => null,
            1 => $"{subject} {matching[0]}",
            _ => $"{subject} {string.Join(", ", matching[..^1])} or {matching[^1]}",
        };
    }
}
