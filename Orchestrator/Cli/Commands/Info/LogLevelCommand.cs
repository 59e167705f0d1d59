using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;

namespace Orchestrator.Cli.Commands.Info;

internal static class LogLevelCommand
{
    private const string Path = "/swarmnet/v1/log-level";

    public static CliCommand Build() => new(
        "log-level", "Show how much this host's daemon writes to its log, or change it until the daemon ends.",
        RunAsync)
    {
        Examples = ["swarmnet log-level", "swarmnet log-level debug", "swarmnet log-level info agents=debug"],
        Usage = "[LEVEL] [AREA=LEVEL...]",
        MaxArguments = CliCommand.Unlimited,
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var level = run.Arguments.Count == 0
            ? await run.Api.GetAsync(Path, wire => wire.LogLevelDto, ct)
            : await run.Api.PostAsync(
                Path,
                ApiBody.Of(new LogLevelDto { Level = string.Join(',', run.Arguments) }, WireJson.Default.LogLevelDto),
                WireJson.Default.LogLevelDto, ct);
        run.Out.WriteLine(level.Level);
        return ExitCode.Ok;
    }
}
