using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Scheduling;

/// <summary>Formats a placement decision: the eligible nodes, best first, then the rejected ones.</summary>
internal static class DecisionText
{
    /// <summary>The limit for eligible nodes, and for each filter's rejected nodes. The rest are counted.</summary>
    private const int MaxShown = 5;

    public static void Write(TextWriter output, PlacementDecisionDto decision)
    {
        if (decision.Fitting > 0)
            WriteEligible(output, decision);
        foreach (var rejected in decision.Refusals)
            WriteRejected(output, rejected);
    }

    public static string Count(int number, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{number} {noun}{(number == 1 ? "" : "s")}");

    public static string Summary(PlacementDecisionDto decision) => decision switch
    {
        { Nodes: 0 } => "the cluster has no nodes",
        { Fitting: 0, Nodes: 1 } => "the only node does not fit",
        { Fitting: 0 } => $"none of {decision.Nodes} nodes fits",
        { Alike: > 1 } => $"would go to any of {decision.Alike} nodes with equal probability", // tied for best score
        _ => $"would go to {decision.Best[0].Name}",
    };

    public static string Percent(double percent) => percent.ToString("0.#", CultureInfo.InvariantCulture) + " %";

    private static void WriteEligible(TextWriter output, PlacementDecisionDto decision)
    {
        output.WriteLine();
        output.WriteLine(
            $"{decision.Fitting} of {Count(decision.Nodes, "node")} fit, best first; strategy {decision.Strategy}, "
            + (decision.Strategy == "usage" ? "lowest load wins" : "criteria in order of priority"));
        if (decision.Strategy == "usage")
            output.WriteLine(decision.TaskUsage is { } used
                ? string.Create(CultureInfo.InvariantCulture, $"A task usually uses {used.Cpus:0.##} CPUs, ")
                    + $"{Amounts.OfBytes(used.MemoryBytes)} of memory and "
                    + $"{Amounts.OfBytes(used.NetworkBytesPerSecond)}/s of network"
                : "The service has no samples yet: a task counts with its reservations, or as an average task");
        NodeVerdictDto[] shown = [.. decision.Best.Take(MaxShown)];
        (string Header, Func<NodeVerdictDto, string> Cell)[] columns =
        [
            ("NODE", node => node.Name),
            .. ScoreColumns(decision.SpreadOver ?? [])
                .Where(part => part.IsAlways || shown.Any(node => part.Value(node.Score!) is not ("" or "0" or "0 %")))
                .Select(part => (part.Header, Cell(part.Value))),
        ];
        var table = new TextTable();
        table.Add([.. columns.Select(column => column.Header)]);
        foreach (var node in shown)
            table.Add([.. columns.Select(column => column.Cell(node))]);
        table.WriteTo(output);
        WriteMore(output, decision.Fitting - shown.Length);
    }

    private static Func<NodeVerdictDto, string> Cell(Func<NodeScoreDto, string> value) => node => value(node.Score!);

    /// <summary>A column that is 0 for all nodes is omitted unless IsAlways is set.</summary>
    private static IEnumerable<(string Header, bool IsAlways, Func<NodeScoreDto, string> Value)> ScoreColumns(
        IReadOnlyList<string> spreadOver) =>
    [
        ("FAILURES", false, score => Text(score.Failures)),
        ("UNMET WISHES", false, score => Text(score.UnmetWishes)), // soft constraints
        .. spreadOver.Select((key, level) => (
            $"TASKS IN {key}", true, (Func<NodeScoreDto, string>)(score => Text(score.TasksInBranches![level])))),
        ("TASKS OF SERVICE", false, score => Text(score.TasksOfService)),
        ("RESERVED", false, score => Percent(score.ReservedPercent)),
        ("LOAD WITH TASK", false, OfLoad(load => Percent(load.Percent) + (load.Estimated ? " (estimated)" : ""))),
        ("CPU", false, OfLoad(load => Percent(load.CpuPercent))),
        ("MEMORY", false, OfLoad(load => Percent(load.MemoryPercent))),
        ("NETWORK", false, OfLoad(load => Percent(load.NetworkPercent))),
        ("WEIGHT", false, OfLoad(load => load.Weight == 1 ? "" : load.Weight.ToString(CultureInfo.InvariantCulture))),
        ("REPLICAS", false, OfLoad(load => Text(load.Replicas))),
        ("TASKS", true, score => Text(score.Tasks)),
    ];

    private static Func<NodeScoreDto, string> OfLoad(Func<LoadScoreDto, string> value) =>
        score => score.Load is { } load ? value(load) : "";

    private static void WriteRejected(TextWriter output, FilterRefusalsDto rejected)
    {
        output.WriteLine();
        output.WriteLine($"{rejected.Summary}; retried when {rejected.Wakes}"); // the events that trigger a retry
        var table = new TextTable();
        table.Add("NODE", "WHY", "WHAT WOULD HELP");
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

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
