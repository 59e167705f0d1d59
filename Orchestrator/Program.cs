using System.CommandLine;
using Orchestrator.Cli;
using Orchestrator.Hosting;
using Orchestrator.Networking.HelperProcess;
using Orchestrator.Runtime.Processes;

// A task's supervisor and the network's helper are the same binary: they must start fast and small, so nothing else is
// touched on their way.
return args switch
{
    ["task-shim", var directory] => Shim.Run(directory),
    [AccessHelper.Command, var directory] => await AccessHelper.RunAsync(directory),
    [HelperOptions.Command, .. var arguments] => await NetworkHelperProgram.RunAsync(arguments),
    _ => await CliApplication.RunAsync(args, HostCommands(), OfflineDoctor.RunAsync, CancellationToken.None),
};

// Made only when asked for: most runs are short commands of a terminal.
static IEnumerable<Command> HostCommands()
{
    yield return DaemonCommand.Create();
    yield return SampleCommand.Create();
}
