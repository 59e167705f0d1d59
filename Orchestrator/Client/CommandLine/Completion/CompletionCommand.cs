namespace Orchestrator.Client.CommandLine.Completion;

internal static class CompletionCommand
{
    public static CliCommand Build() => new(
        "completion",
        "Print a shell completion script for commands, flags, and service and node names.", RunAsync)
    {
        Examples =
        [
            "source <(swarmnet completion bash)",
            "swarmnet completion bash > /etc/bash_completion.d/swarmnet",
            "swarmnet completion fish | source",
        ],
        Usage = ArgumentSyntax.Exactly(1, "bash|zsh|fish"),
        Choices = CompletionScripts.Shells,
    };

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var shell = cli.Arguments[0];
        cli.Out.Write(CompletionScripts.Of(shell) ?? throw CliException.Usage(
            $"unknown shell: {shell}", "in \"swarmnet completion\"",
            Suggestions.DidYouMean(shell, CompletionScripts.Shells) ?? "Use bash, zsh or fish."));
        return Task.FromResult(ExitCode.Ok);
    }
}
