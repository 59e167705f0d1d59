namespace Orchestrator.Client.Commands;

/// <summary>Prompts before removing objects that the user did not name explicitly.</summary>
internal static class Confirmation
{
    /// <exception cref="CliException">the answer is not yes, or the input has ended</exception>
    public static async Task PromptAsync(Invocation cli, string question, CancellationToken ct)
    {
        if (cli.Globals.IsMultiContext)
            throw CliException.Usage("cannot ask for confirmation with several contexts", question, "Use --force.");
        cli.Error.Write($"{question} [y/N] ");
        await cli.Error.FlushAsync(ct);
        using var input = new StreamReader(cli.Context.OpenInput());
        var answer = (await input.ReadLineAsync(ct))?.Trim().ToLowerInvariant();
        if (answer is null)
            cli.Error.WriteLine();
        if (answer is not ("y" or "yes"))
            throw new CliException(
                ExitCode.Failed, "canceled: nothing was changed", null, "Answer yes, or use --force.");
    }
}
