namespace Orchestrator.Client.Commands;

/// <summary>Runs an action for each argument and reports every failure. The first failure sets the exit code.</summary>
internal static class BatchRun
{
    public static async Task<int> EachAsync(Invocation cli, Func<string, Task> action)
    {
        var exitCode = ExitCode.Ok;
        foreach (var name in cli.Arguments)
        {
            try
            {
                await action(name);
            }
            catch (CliException e) when (e.ExitCode is not ExitCode.Unreachable)
            {
                await cli.Out.FlushAsync();
                cli.Hints.Apply(await NameSearch.WithStackHintAsync(cli, [name], e, CancellationToken.None))
                    .WriteTo(cli.Error);
                exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
            }
        }
        return exitCode;
    }

    public static Task<int> EchoEachAsync(Invocation cli, Func<string, Task> action) => EachAsync(cli, async name =>
    {
        await action(name);
        cli.Out.WriteLine(name);
    });
}
