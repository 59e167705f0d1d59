namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Maintains a stack's history. Deployments and removals also work if that is refused.</summary>
internal static class StackRecording
{
    /// <summary>Call it after validation, before the first change in the namespace.</summary>
    public static Task BeginAsync(
        Invocation cli, string stack, IEnumerable<string> otherNamespaces, GitCommitDto? commit, CancellationToken ct)
    {
        var origin = (cli.Context.LoginName(), commit);
        return SendAsync(
            cli, stack, () => cli.Api.BeginStackRevisionAsync(stack, rollbackTo: 0, otherNamespaces, origin, ct));
    }

    /// <summary>Call this even if nothing changed: an interrupted deployment may have missed only this step.</summary>
    public static Task FinishAsync(Invocation cli, string stack, CancellationToken ct) =>
        SendAsync(cli, stack, () => cli.Api.FinishStackRevisionAsync(stack, rollbackTo: 0, ct));

    public static Task RemoveAsync(Invocation cli, string stack, CancellationToken ct) =>
        SendAsync(cli, stack, () => cli.Api.RemoveStackRevisionsAsync(stack, ct));

    private static async Task SendAsync(Invocation cli, string stack, Func<Task> send)
    {
        if (stack == StackNames.Applied) // the stack of "swarmnet apply" has no history
            return;
        try
        {
            await send();
        }
        catch (CliException e) when (e.Status is >= 400 and < 500)
        {
            cli.Error.WriteLine($"Warning: the history of stack {stack} was not updated: {e.Message}");
        }
    }
}
