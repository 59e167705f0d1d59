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
        Usage = "[SERVICE...]",
        MaxArguments = CliCommand.Unlimited,
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--dry-run", "Only show what would be moved"),
            Flag.Text("--max-moves", "Maximum number of tasks moving at once, 1 to 1000 (default 10)", "uint"),
            Flag.Format("table or json"),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => ListOutput.TableOrJsonAsync(
        run, () => run.Api.RebalanceAsync(RequestOf(run), ct), PlacementClient.ToJson, Write);

    private static RebalanceRequestDto RequestOf(Invocation run) => new()
    {
        Services = run.Arguments.Count == 0 ? null : run.Arguments,
        MaxMoves = run.Count("--max-moves") is { } max ? (int)Math.Min(max, int.MaxValue) : null,
        DryRun = run.IsOn("--dry-run") ? true : null,
    };

    private static void Write(Invocation run, RebalanceDto result)
    {
        var table = new TextTable();
        table.Add("SERVICE", "TASK", "FROM", "TO", "WHY");
        foreach (var move in result.Moves)
            table.Add(move.Service, $"{move.Service}.{move.Slot}", move.From, move.To, move.Why);
        if (result.Moves.Count > 0)
            table.WriteTo(run.Out);
        foreach (var skipped in result.LeftAlone)
            run.Error.WriteLine($"{skipped.Service} is skipped: {skipped.Why}");
        if (result.HotNodes is { Count: > 0 } hot)
            run.Error.WriteLine("Still hot: "
                + string.Join(", ", hot.Select(node => $"{node.Name} ({DecisionText.Percent(node.LoadPercent)})")));
        if (result.UnderWay > 0)
            run.Error.WriteLine($"Already moving: {Tasks(result.UnderWay)}, counted against --max-moves.");
        run.Error.WriteLine(Summary(run, result.Moves));
    }

    private static string Summary(Invocation run, IReadOnlyList<MoveDto> moves)
    {
        if (moves.Count == 0)
            return "No tasks to move.";
        var service = moves[0].Service.Split('/') is [var ns, var name]
            ? $"{name} --namespace {ns}"
            : moves[0].Service + (run.Address.Namespace is null ? "" : " --namespace default");
        return run.IsOn("--dry-run")
            ? $"{Tasks(moves.Count)} would be moved. Nothing was changed."
            : $"{Tasks(moves.Count)} will be moved. Check progress: swarmnet service ps {service}";
    }

    private static string Tasks(int count) => DecisionText.Count(count, "task");
}
