using System.Globalization;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Usage;

internal static class UsageHistoryCommands
{
    private const int ChartWidth = 40;
    private const int MaxAnnotations = 10;
    private const string Bars = "▁▂▃▄▅▆▇█";

    public static CliCommand BuildForService() => new(
        "service usage", "Show a service's past use of CPU, memory and network, its requests, errors and latency.",
        (cli, ct) => RunAsync(cli, async period => await cli.Api.GetServiceUsageAsync(
            (await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct)).Id, period, ct)))
    {
        Examples = ["swarmnet service usage web", "swarmnet service usage --period 7d --format json web"],
        NameArgument = ServiceClient.Kind,
        Flags = [PeriodFlag.Of("1h"), Flag.Format("table or json")],
    };

    public static CliCommand BuildForNode() => new(
        "node usage", "Show a node's past use of CPU, memory and network, and its requests.",
        (cli, ct) => RunAsync(cli, async period => await cli.Api.GetNodeUsageAsync(
            (await NameSearch.NodeAsync(cli, cli.Arguments[0], ct)).Id, period, ct)))
    {
        Examples = ["swarmnet node usage self", "swarmnet node usage --period 24h host2"],
        NameArgument = NodeClient.Kind,
        Flags = [PeriodFlag.Of("1h"), Flag.Format("table or json")],
    };

    private static Task<UsageHistoryDto> RunAsync(Invocation cli, Func<ulong?, Task<UsageHistoryDto>> read) =>
        ListOutput.TableOrJsonAsync(cli, () => read(PeriodFlag.Read(cli)), UsageHistoryClient.ToJson, Write);

    private static void Write(Invocation cli, UsageHistoryDto history)
    {
        if (history.Tasks.All(value => value is null))
        {
            cli.Out.WriteLine("No usage was recorded in this period.");
            return;
        }
        var table = new TextTable("METRIC", "LAST", "AVERAGE", "MAX", "OVER TIME");
        Add("CPU (cores)", history.Cpu, Number);
        Add("CPU, largest task", history.PeakTaskCpu, Number);
        Add("Memory", history.Memory, Bytes);
        Add("Memory, largest task", history.PeakTaskMemory, Bytes);
        Add("Network in", history.NetworkIn, value => Bytes(value) + "/s");
        Add("Network out", history.NetworkOut, value => Bytes(value) + "/s");
        Add("Requests", history.Requests, value => Number(value) + "/s");
        Add("Errors (5xx)", history.Errors, value => Number(value) + "/s");
        Add("Latency, P95", history.P95Ms, value => Number(value) + "ms");
        Add("Tasks", history.Tasks, Number);
        table.WriteTo(cli.Out);
        if (history.Marks is not { Count: > 0 } annotations)
            return;
        cli.Out.WriteLine();
        var changes = new TextTable("WHEN", "CHANGE");
        foreach (var annotation in annotations.Reverse().Take(MaxAnnotations))
            changes.Add(Ages.Ago(annotation.Time, cli.Now), string.Join(", ", ChangesOf(annotation)));
        changes.WriteTo(cli.Out);
        DecisionText.WriteMore(cli.Out, annotations.Count - MaxAnnotations);

        void Add(string name, IReadOnlyList<double?>? values, Func<double, string> text)
        {
            if (values?.OfType<double>().ToArray() is [_, ..] known)
                table.Add(name, text(known[^1]), text(known.Average()), text(known.Max()), Chart(values, known.Max()));
            else if (values is not null)
                table.Add(name, "--", "--", "--", "");
        }
    }

    private static IEnumerable<string> ChangesOf(UsageMarkDto annotation)
    {
        if (annotation.Deployments > 0)
            yield return $"deployed revision {annotation.Revision}"
                + (annotation.Deployments > 1 ? $" ({annotation.Deployments} deployments)" : "");
        if (annotation.Scalings > 0)
            yield return $"scaled from {annotation.FromReplicas} to {annotation.ToReplicas}"
                + (annotation.Scalings > 1 ? $" in {annotation.Scalings} steps" : "");
    }

    /// <summary>Each character shows the maximum of its steps; a dot is a gap.</summary>
    private static string Chart(IReadOnlyList<double?> values, double max) => string.Concat(
        values.Chunk(((values.Count - 1) / ChartWidth) + 1).Select(steps => steps.Max() is { } value
            ? Bars[max > 0 ? (int)Math.Round(value / max * (Bars.Length - 1)) : 0]
            : '·'));

    private static string Bytes(double value) => Amounts.OfBytes((long)value);

    private static string Number(double value) =>
        value.ToString(value < 10 ? "0.###" : "0.#", CultureInfo.InvariantCulture);
}
