using System.CommandLine;
using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands;

/// <summary>Implements <c>--all-namespaces</c>: runs a list in each namespace, and joins the rows.</summary>
internal static class NamespacedLists
{
    public const string FlagName = "--all-namespaces";

    public static Option CreateFlag() =>
        Flag.Switch(FlagName, "List the objects of all namespaces in which you have a role", "-A");

    public static bool Contains(string path) => PrintsNames(path) || path is "service ls" or "network ls"
        or "secret ls" or "config ls" or "route ls" or "certificate ls" or "service webhook";

    public static async Task<int> RunAsync(CliCommand command, Invocation cli, CancellationToken ct)
    {
        if (cli.Arguments.Count > 0)
            throw CliException.Usage($"names cannot be combined with {FlagName}");
        var lists = await NamespaceView.ReadAsync(await NamespaceView.AllAsync(cli, ct), async view =>
        {
            using var output = new CollectedList();
            using var scoped = view.Cli.WritingTo(output);
            await command.Run(scoped, ct);
            var lines = output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
            return new Result(view.Name, output.Cells, PrintsNames(command.Path) ? lines.Select(view.Qualify) : lines);
        }, ct);
        foreach (var line in lists.SelectMany(list => list.Lines).Distinct())
            cli.Out.WriteLine(line);
        if (lists.All(list => list.Cells is not null))
            WriteRows(cli, lists);
        return ExitCode.Ok;
    }

    /// <summary>Lists whose <c>--quiet</c> prints names. Unqualified, <c>rm</c> would pick the wrong object.</summary>
    private static bool PrintsNames(string path) =>
        path is "stack ls" or "volume ls" or "service-account ls" or "service-name ls";

    private static void WriteRows(Invocation cli, IReadOnlyList<Result> lists)
    {
        const string field = "Namespace";
        var columns = lists[0].Cells!.Columns.Where(column => column.Field != field);
        foreach (var list in lists)
            foreach (var row in list.Cells!.Rows)
                row[field] = list.Namespace;
        new ListView<JsonObject>(
                [new(field, "NAMESPACE", row => (string)row[field]!), .. columns],
                [.. lists.SelectMany(list => list.Cells!.Shown).Prepend(field).Distinct()])
            .Write(cli.Out, [.. lists.SelectMany(list => list.Cells!.Rows)], cli.Text("--format"));
    }

    private sealed record Result(string Namespace, ListCells? Cells, IEnumerable<string> Lines);
}
