using System.Globalization;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceWait
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static CliCommand Build() => new(
        "service wait", "Wait for the latest run of a job to finish, and print its exit code: 0, or the code of the "
        + "last failed task.", RunAsync)
    {
        Examples = ["swarmnet service wait migrate", "swarmnet service wait --exit-code --timeout 10m migrate"],
        NameArgument = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--exit-code", "Exit with the job's exit code (default: 0 on success, 1 on failure)"),
            Flag.Text("--timeout", "Maximum time to wait for the job; exits with code 6 on timeout", "duration"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var timeout = ConvergenceOptions.Timeout(cli);
        var service = await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct);
        if (service.JobStatus is null)
            throw new CliException(ExitCode.Failed,
                $"service {service.Spec.Name} is not a job: it runs until it is removed", null,
                $"See whether all of its tasks run: swarmnet service ps {service.Spec.Name}");
        var code = 0;
        var poller = new Poller(cli.Context.Clock, PollInterval, cli.Error.WriteLine);
        var hasEnded = await poller.WithinAsync(timeout, async token =>
        {
            if (EndedRun(service) is null)
                service = await NameSearch.ServiceAsync(cli, service.Id, token);
            if (EndedRun(service) is { Outcome: not "complete" } failed)
                code = await CodeAsync(cli, service, failed.Number, token);
            return EndedRun(service) is not null;
        }, ct);
        if (!hasEnded)
            throw new CliException(ExitCode.NotConverged, $"job {service.Spec.Name} did not finish in time", null,
                $"The job continues in the background. See: swarmnet service ps {service.Spec.Name}");
        var last = EndedRun(service)!;
        cli.Out.WriteLine(code.ToString(CultureInfo.InvariantCulture));
        if (last.Outcome == "complete")
            return ExitCode.Ok;
        cli.Error.WriteLine($"Run {last.Number} of {service.Spec.Name} {last.Outcome}: {last.Message}");
        return cli.IsOn("--exit-code") && code is > 0 and < 256 ? code : ExitCode.Failed;
    }

    private static JobRunDto? EndedRun(ServiceDto service) =>
        service.JobStatus is { Runs: [.., { EndedAt: not null } last] } job && last.Number == job.JobIteration.Index
            ? last
            : null;

    /// <summary>The exit code of the run's last failed task; 1 if there is no positive exit code.</summary>
    private static async Task<int> CodeAsync(Invocation cli, ServiceDto service, ulong number, CancellationToken ct) =>
        (await cli.Api.ListTasksAsync([new("service", service.Id)], ct))
            .Where(task => task.JobIteration?.Index == number && task.Status.State is "failed" or "rejected")
            .MaxBy(task => task.UpdatedAt)?.Status.ContainerStatus?.ExitCode is > 0 and var code ? code : 1;
}
