using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRun
{
    public static CliCommand Build() =>
        new("service run", "Run a job again, and wait for it to finish.", RunAsync)
    {
        Examples = ["swarmnet service run backup", "swarmnet service run -d backup && swarmnet service wait backup"],
        NameArgument = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(cli);
        var name = cli.Arguments[0];
        var service = await NameSearch.ServiceAsync(cli, name, ct);
        if (service.JobStatus is null)
            throw new CliException(
                ExitCode.Failed, $"service {name} is not a job: its tasks run until it is removed", null,
                $"Replace its tasks: swarmnet service update --force {name}");
        service.Spec.Task().ForceUpdate++;
        await ServiceUpdateCalls.UpdateAsync(cli, service, rollback: false, auth: null, ct);
        cli.Out.WriteLine(name);
        return await ConvergenceOptions.WatchAsync(cli, service.Id, isRollback: false, ct);
    }
}
