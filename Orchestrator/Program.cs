using System.CommandLine;
using Orchestrator.Cli;
using Orchestrator.Hosting;
using Orchestrator.Networking.HelperProcess;
using Orchestrator.Proxy;
using Orchestrator.Runtime.Processes;

// Task supervisors, the network helper and the proxy are this binary too. They must start fast and stay small, so they
// bypass the command-line parser.
return args switch
{
    ["task-shim", var directory] => Shim.Run(directory),
    [AccessHelper.Command, var directory] => await AccessHelper.RunAsync(directory),
    [HelperOptions.Command, .. var arguments] => await NetworkHelperProgram.RunAsync(arguments),
    [ProxyOptions.Command, .. var arguments] => await ProxyProgram.RunAsync(arguments),
    _ => await CliApplication.RunAsync(args, HostCommands(), OfflineDoctor.RunAsync, CancellationToken.None),
};

// Made only when asked for: most runs are short commands of a terminal.
static IEnumerable<Command> HostCommands()
{
    yield return DaemonCommand.Create();
    yield return SampleCommand.Create();
}
