namespace Orchestrator.Client.Commands;

/// <summary>Runs an action for each argument and reports every failure. The first failure sets the exit code.</summary>
internal static class BatchRun
{
    public static async Task<int> EachAsync(Invocation run, Func<string, Task> action)
    {
        var exitCode = ExitCode.Ok;
        foreach (var name in run.Arguments)
        {
            try
            {
                await action(name);
            }
            catch (CliException e) when (e.ExitCode is not ExitCode.Unreachable)
            {
                await run.Out.FlushAsync();
                run.Hints.Apply(e).WriteTo(run.Error);
                exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
            }
        }
        return exitCode;
    }

    public static Task<int> EchoEachAsync(Invocation run, Func<string, Task> action) => EachAsync(run, async name =>
    {
        await action(name);
        run.Out.WriteLine(name);
    });
}
