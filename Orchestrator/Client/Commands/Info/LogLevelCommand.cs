namespace Orchestrator.Client.Commands.Info;

internal static class LogLevelCommand
{
    public static CliCommand Build() => new(
        "log-level", "Show the log level of this host's daemon, or change it until the daemon restarts.",
        RunAsync)
    {
        Examples = ["swarmnet log-level", "swarmnet log-level debug", "swarmnet log-level info agents=debug"],
        Usage = ArgumentSyntax.AtLeast(0, "[LEVEL] [AREA=LEVEL...]"),
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var level = cli.Arguments.Count == 0
            ? await cli.Api.GetLogLevelAsync(ct)
            : await cli.Api.SetLogLevelAsync(new LogLevelDto { Level = string.Join(',', cli.Arguments) }, ct);
        cli.Out.WriteLine(level.Level);
    }
}
