using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Nodes;

internal static class NodeTasksCommand
{
    public static CliCommand Build() =>
        new("node ps", "List the tasks of all namespaces on nodes (default: this host).", RunAsync)
    {
        Examples = ["swarmnet node ps", "swarmnet node ps node2 --filter desired-state=running"],
        Usage = ArgumentSyntax.AtLeast(0, "[NODE...]"),
        Completes = NodeClient.Kind,
        Flags = TaskRows.Flags("id, name, label, desired-state", "Only print task ids"),
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var filters = cli.Filters("id", "name", "label", "desired-state").ToList();
        var nodes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var name in cli.Arguments.Count == 0 ? [NameSearch.Self] : cli.Arguments)
        {
            var node = await NameSearch.NodeAsync(cli, name, ct);
            nodes[node.Id] = NameSearch.NameOf(node);
            filters.Add(new("node", node.Id));
        }
        var named = !cli.IsOn("--no-resolve");
        var lists = await NamespaceView.ReadAsync(await NamespaceView.AllAsync(cli, ct), async view =>
            (await TaskListing.RowsAsync(view.Cli, filters, named, ct, nodes))
                .Select(row => named ? row with { Service = view.Qualify(row.Service) } : row), ct);
        TaskRows.Write(cli, [.. lists.SelectMany(rows => rows).OrderBy(row => row.Name, NaturalOrder.Instance)]);
    }
}
