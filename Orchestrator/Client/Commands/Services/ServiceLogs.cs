using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Logs;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceLogs
{
    public static CliCommand Build() =>
        new("service logs", "Show the logs of all tasks of a service, or of one task.", RunAsync)
    {
        Examples =
        [
            "swarmnet service logs --follow web", "swarmnet service logs --tail 100 --since 10m --timestamps web",
            "swarmnet service logs --task 2 --grep timeout web", "swarmnet service logs --container migrate web",
            "swarmnet service logs --since 2d --grep Traceback web",
        ],
        Usage = ArgumentSyntax.Exactly(1, "SERVICE|TASK"),
        Completes = ServiceClient.Kind,
        Flags =
        [
            .. LogView.Flags(),
            Flag.Text("--task", "Only show logs of the tasks with this slot, node or ID", "task"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var lines = LogView.Selection(cli) with { Task = cli.Text("--task") };
        var name = cli.Arguments[0];
        (LogTarget Target, ServiceDto Service) found;
        try
        {
            found = await FindAsync(cli, name, ct);
        }
        catch (CliException notFound) when (notFound.ExitCode == ExitCode.NotFound && lines.HasPeriod)
        {
            return await LogView.ShowRemovedAsync(cli, new LogTarget(LogScope.Service, name), lines, notFound, ct);
        }
        return await LogView.ShowAsync(cli, found.Target, lines, [found.Service], ct);
    }

    private static async Task<(LogTarget Target, ServiceDto Service)> FindAsync(
        Invocation cli, string name, CancellationToken ct)
    {
        try
        {
            var service = await NameSearch.ServiceAsync(cli, name, ct);
            return (new LogTarget(LogScope.Service, service.Id), service);
        }
        catch (CliException notFound) when (notFound.ExitCode == ExitCode.NotFound)
        {
            return await FindTaskAsync(cli, name, notFound, ct);
        }
    }

    private static async Task<(LogTarget Target, ServiceDto Service)> FindTaskAsync(
        Invocation cli, string name, CliException notFound, CancellationToken ct)
    {
        try
        {
            var task = await cli.Api.GetTaskAsync(name, ct);
            var service = await NameSearch.ServiceAsync(cli, task.ServiceId ?? "", ct);
            return (new LogTarget(LogScope.Task, task.Id), service);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            throw new CliException(
                ExitCode.NotFound, $"there is no service or task \"{name}\"", notFound.Where,
                cli.Has("--since") || cli.Has("--until")
                    ? notFound.Fix
                    : $"{notFound.Fix}\nTo read the log of a removed one, add --since.".TrimStart());
        }
    }
}
