namespace Orchestrator.Cli.Commands.Stacks;

internal static class StackConfig
{
    private const string Raw = "--skip-interpolation";

    public static CliCommand Build() => new(
        "stack config",
        "Print the merged Compose file, with variables, include and extends resolved.",
        Run)
    {
        Examples = ["swarmnet stack config -c compose.yml -c production.yml"],
        Flags = [ComposeFiles.FileFlag, Flag.Switch(Raw, "Do not interpolate variables")],
    };

    private static Task<int> Run(Invocation run, CancellationToken ct)
    {
        run.Out.Write(ComposeFiles.Merge(run, variablesStay: run.IsOn(Raw)));
        return Task.FromResult(ExitCode.Ok);
    }
}
