using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Scheduling;

internal static class RebalanceCommand
{
    public static CliCommand Build() => new(
        "rebalance", "Move running tasks to new or recovered nodes, a few at a time. By default, all services are "
        + "considered except those with a local volume or a bind mount, because that data does not move with a "
        + "task. Tasks with the usage strategy also move off hot nodes. Services with the binpack or random strategy "
        + "are not rebalanced.", RunAsync)
    {
        Examples = ["swarmnet rebalance --dry-run", "swarmnet rebalance --max-moves 3 web api"],
        Usage = ArgumentSyntax.AtLeast(0, "[SERVICE...]"),
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--dry-run", "Only show what would be moved"),
            Flag.Text("--max-moves", "Maximum number of tasks moving at once, 1 to 1000 (default 10)", "uint"),
            Flag.Format("table or json"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct) => await ListOutput.TableOrJsonAsync(
        cli, () => cli.Api.RebalanceAsync(RequestOf(cli), ct), JsonText.NodeOf, Write);

    private static RebalanceRequestDto RequestOf(Invocation cli) => new()
    {
        Services = cli.Arguments.Count == 0 ? null : cli.Arguments,
        MaxMoves = cli.Count("--max-moves") is { } max ? (int)Math.Min(max, int.MaxValue) : null,
        DryRun = cli.IsOn("--dry-run") ? true : null,
    };

    private static void Write(Invocation cli, RebalanceDto result)
    {
        var table = new TextTable("SERVICE", "TASK", "FROM", "TO", "WHY");
        foreach (var move in result.Moves)
            table.Add(move.Service, $"{move.Service}.{move.Slot}", move.From, move.To, move.Why);
        if (result.Moves.Count > 0)
            table.WriteTo(cli.Out);
        foreach (var skipped in result.LeftAlone)
            cli.Error.WriteLine($"{skipped.Service} is skipped: {skipped.Why}");
        if (result.HotNodes is { Count: > 0 } hot)
            cli.Error.WriteLine("Still hot: "
                + string.Join(", ", hot.Select(node => $"{node.Name} ({DecisionText.Percent(node.LoadPercent)})")));
        if (result.UnderWay > 0)
            cli.Error.WriteLine($"Already moving: {Tasks(result.UnderWay)}, counted against --max-moves.");
        cli.Error.WriteLine(Summary(cli, result.Moves));
    }

    private static string Summary(Invocation cli, IReadOnlyList<MoveDto> moves)
    {
        if (moves.Count == 0)
            return "No tasks to move.";
        var service = moves[0].Service.Split('/') is [var ns, var name]
            ? $"{name} --namespace {ns}"
            : moves[0].Service + (cli.Address.Namespace is null ? "" : " --namespace default");
        return cli.IsOn("--dry-run")
            ? $"{Tasks(moves.Count)} would be moved. Nothing was changed."
            : $"{Tasks(moves.Count)} will be moved. Check progress: swarmnet service ps {service}";
    }

    private static string Tasks(int count) => DecisionText.Count(count, "task");
}
