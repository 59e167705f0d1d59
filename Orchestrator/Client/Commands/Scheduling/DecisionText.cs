using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Scheduling;

/// <summary>Formats a placement decision: the nodes that fit the task, best first, and then those that the scheduler's
/// filters rejected.</summary>
internal static class DecisionText
{
    /// <summary>The limit for the nodes that fit, and for each filter's rejected nodes. The rest are counted.</summary>
    private const int MaxShown = 5;

    public static void Write(TextWriter output, PlacementDecisionDto decision)
    {
        if (decision.Fitting > 0)
            WriteRanking(output, decision);
        foreach (var rejectedByOneFilter in decision.Refusals)
            WriteRejected(output, rejectedByOneFilter);
    }

    public static string Count(int number, string noun) => $"{number} {noun}{(number == 1 ? "" : "s")}";

    public static string Summary(PlacementDecisionDto decision) => decision switch
    {
        { Nodes: 0 } => "the cluster has no nodes",
        { Fitting: 0, Nodes: 1 } => "the only node does not fit",
        { Fitting: 0 } => $"none of {decision.Nodes} nodes fits",
        { Alike: > 1 and var tiedNodes } => $"would go to any of {tiedNodes} nodes with equal probability",
        _ => $"would go to {decision.Best[0].Name}",
    };

    public static string Percent(double percent) => percent.ToString("0.#", CultureInfo.InvariantCulture) + " %";

    private static void WriteRanking(TextWriter output, PlacementDecisionDto decision)
    {
        output.WriteLine();
        output.WriteLine(
            $"{decision.Fitting} of {Count(decision.Nodes, "node")} fit, best first; strategy {decision.Strategy}, "
            + (decision.Strategy == "usage" ? "lowest load wins" : "criteria in order of priority"));
        if (decision.Strategy == "usage") // print the usage that the scheduler expects of the new task
            output.WriteLine(decision.TaskUsage is { } used
                ? string.Create(CultureInfo.InvariantCulture, $"A task usually uses {used.Cpus:0.##} CPUs, ")
                    + $"{Amounts.OfBytes(used.MemoryBytes)} of memory and "
                    + $"{Amounts.OfBytes(used.NetworkBytesPerSecond)}/s of network"
                : "The service has no samples yet: a task counts with its reservations, or as an average task");
        var shown = decision.Best.Take(MaxShown).ToArray();
        var columns = ScoreColumns(decision.SpreadOver ?? []).Where(column => column.IsAlwaysShown
            || shown.Any(node => column.Value(node.Score!) is not ("" or "0" or "0 %"))).ToList();
        var table = new TextTable(["NODE", .. columns.Select(column => column.Header)]);
        foreach (var node in shown)
            table.Add([node.Name, .. columns.Select(column => column.Value(node.Score!))]);
        table.WriteTo(output);
        WriteMore(output, decision.Fitting - shown.Length);
    }

    private sealed record Column(string Header, Func<NodeScoreDto, string> Value, bool IsAlwaysShown = false);

    private static IEnumerable<Column> ScoreColumns(IReadOnlyList<string> spreadLabels) =>
    [
        new("FAILURES", score => Numbers.Text(score.Failures)),
        new("UNMET WISHES", score => Numbers.Text(score.UnmetWishes)), // violated soft constraints
        // For each spread label: the service's tasks in the node's topology domain, such as its zone.
        .. spreadLabels.Select((label, index) =>
            new Column($"TASKS IN {label}", score => Numbers.Text(score.TasksInBranches![index]), IsAlwaysShown: true)),
        new("TASKS OF SERVICE", score => Numbers.Text(score.TasksOfService)),
        new("RESERVED", score => Percent(score.ReservedPercent)),
        new("LOAD WITH TASK", OfLoad(load => Percent(load.Percent) + (load.Estimated ? " (estimated)" : ""))),
        new("CPU", OfLoad(load => Percent(load.CpuPercent))),
        new("MEMORY", OfLoad(load => Percent(load.MemoryPercent))),
        new("NETWORK", OfLoad(load => Percent(load.NetworkPercent))),
        new("WEIGHT", OfLoad(load => load.Weight == 1 ? "" : load.Weight.ToString(CultureInfo.InvariantCulture))),
        new("REPLICAS", OfLoad(load => Numbers.Text(load.Replicas))),
        new("TASKS", score => Numbers.Text(score.Tasks), IsAlwaysShown: true),
    ];

    private static Func<NodeScoreDto, string> OfLoad(Func<LoadScoreDto, string> value) =>
        score => score.Load is { } load ? value(load) : "";

    private static void WriteRejected(TextWriter output, FilterRefusalsDto rejected)
    {
        output.WriteLine();
        output.WriteLine($"{rejected.Summary}; retried when {rejected.Wakes}"); // the events that requeue the task
        var table = new TextTable("NODE", "WHY", "WHAT WOULD HELP");
        foreach (var node in rejected.Shown.Take(MaxShown))
            table.Add(node.Name, node.Detail ?? "", node.Remedy ?? "");
        table.WriteTo(output);
        WriteMore(output, rejected.Nodes - Math.Min(MaxShown, rejected.Shown.Count));
    }

    public static void WriteMore(TextWriter output, int more)
    {
        if (more > 0)
            output.WriteLine($"and {more} more");
    }
}
