using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRun
{
    public static CliCommand Build() => new(
        "service run", "Run a job or one-shot again, and wait for it to finish.",
        ConvergenceOptions.ChangeAndWatch(RunAgainAsync, isRollback: false))
    {
        Examples = ["swarmnet service run backup", "swarmnet service run -d backup && swarmnet service wait backup"],
        NameArgument = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static Task RunAgainAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        var name = cli.Arguments[0];
        if (service.JobStatus is null && service.OneShot is null)
            throw new CliException(
                ExitCode.Failed, $"service {name} is not a job: its tasks run until it is removed", null,
                $"Replace its tasks: swarmnet service update --force {name}");
        service.Spec.Task().ForceUpdate++;
        return ServiceUpdateCalls.UpdateAsync(cli, service, rollback: false, auth: null, ct);
    }
}
