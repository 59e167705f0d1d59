namespace Orchestrator.Client.Commands.Info;

internal static class LogLevelCommand
{
    public static CliCommand Build() => new(
        "log-level", "Show the log level of this host's daemon, or change it until the daemon restarts.",
        RunAsync)
    {
        Examples = ["swarmnet log-level", "swarmnet log-level debug", "swarmnet log-level info agents=debug"],
        Usage = "[LEVEL] [AREA=LEVEL...]",
        MaxArguments = CliCommand.Unlimited,
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var level = run.Arguments.Count == 0
            ? await run.Api.GetLogLevelAsync(ct)
            : await run.Api.SetLogLevelAsync(new LogLevelDto { Level = string.Join(',', run.Arguments) }, ct);
        run.Out.WriteLine(level.Level);
        return ExitCode.Ok;
    }
}
