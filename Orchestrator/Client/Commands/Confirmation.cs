namespace Orchestrator.Client.Commands;

/// <summary>Prompts before removing objects that the user did not name explicitly.</summary>
internal static class Confirmation
{
    /// <exception cref="CliException">the answer is not yes, or the input has ended</exception>
    public static async Task PromptAsync(Invocation run, string question, CancellationToken ct)
    {
        if (run.Globals.IsMultiContext)
            throw CliException.Usage("cannot ask for confirmation with several contexts", question, "Use --force.");
        run.Error.Write($"{question} [y/N] ");
        await run.Error.FlushAsync(ct);
        using var input = new StreamReader(run.Context.OpenInput());
        var answer = (await input.ReadLineAsync(ct))?.Trim().ToLowerInvariant();
        if (answer is null)
            run.Error.WriteLine();
        if (answer is not ("y" or "yes"))
            throw new CliException(
                ExitCode.Failed, "canceled: nothing was changed", null, "Answer yes, or use --force.");
    }
}
