using System.CommandLine;
using Orchestrator.Client.CommandLine;
using Orchestrator.Executable.Doctor;
using Orchestrator.Executable.EntryPoints;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Runtime.Processes;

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

// Created lazily: most invocations are short CLI commands.
static IEnumerable<Command> HostCommands()
{
    yield return DaemonCommand.Create();
    yield return SampleCommand.Create();
}
