using Orchestrator.Client.CommandLine;
using Orchestrator.Contracts;

// Uploads and volume names are derived from Unix paths and file modes.
if (OperatingSystem.IsWindows())
{
    await Console.Error.WriteLineAsync("Error: swarmnet runs on Linux and macOS. On Windows, install it inside WSL.");
    return 1;
}

return await CliApplication.RunAsync(args, executableCommands: [],
    checkHost: () => Task.FromResult<IReadOnlyList<FindingDto>>([]), CancellationToken.None);
