using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackTasks
{
    public static CliCommand Build() => new(
        "stack ps", "List the tasks of a stack, with the reason if a task is not running.", RunAsync)
    {
        Examples = ["swarmnet stack ps shop", "swarmnet stack ps --filter desired-state=running shop"],
        OneName = StackNames.Kind,
        Flags =
        [
            Flag.Filter("id, name, node, desired-state"), Flag.Format(), Flag.NoResolve(), Flag.NoTrunc(),
            Flag.Quiet("Only print task ids"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var stack = run.Arguments[0];
        var filters = run.Filters("id", "name", "node", "desired-state");
        var rows = await TaskListing.RowsAsync(
            run, [.. filters, StackNames.Filter(stack)], !run.IsOn("--no-resolve"), ct);
        if (rows.Count == 0)
            throw await StackNames.NoStackAsync(run, stack, ct);
        TaskRows.Write(run, rows);
        return ExitCode.Ok;
    }
}
