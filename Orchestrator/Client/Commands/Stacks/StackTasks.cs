using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackTasks
{
    public static CliCommand Build() => new(
        "stack ps", "List the tasks of a stack, with the reason if a task is not running.", RunAsync)
    {
        Examples = ["swarmnet stack ps shop", "swarmnet stack ps --filter desired-state=running shop"],
        NameArgument = StackNames.Kind,
        Flags = TaskRows.Flags("id, name, node, desired-state", "Only print task ids"),
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var stack = cli.Arguments[0];
        var filters = cli.Filters("id", "name", "node", "desired-state");
        var rows = await TaskListing.RowsAsync(
            cli, [.. filters, StackNames.Filter(stack)], !cli.IsOn("--no-resolve"), ct);
        if (rows.Count == 0)
            throw await StackNames.NoStackAsync(cli, stack, ct);
        TaskRows.Write(cli, rows);
    }
}
