using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;
using Orchestrator.Cli.Logs;

namespace Orchestrator.Cli.Commands.Services;

internal static class ServiceLogs
{
    public static CliCommand Build() =>
        new("service logs", "Show the logs of all tasks of a service, or of one task.", RunAsync)
    {
        Examples =
        [
            "swarmnet service logs --follow web", "swarmnet service logs --tail 100 --since 10m --timestamps web",
            "swarmnet service logs --task 2 --grep timeout web",
        ],
        Usage = "SERVICE|TASK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = ArgumentKind.Service,
        Flags =
        [
            .. LogView.Flags(),
            Flag.Text("--task", "Only of the tasks with this slot, on this node, or with this id", "task"),
        ],
    };

    /// <summary>A service by name first, then a task by id.</summary>
    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var parameters = LogView.Parameters(run);
        var (path, service) = await FindAsync(run, run.Arguments[0], ct);
        return await LogView.ShowAsync(run, [.. parameters, ("task", run.Text("--task"))], path, [service], ct);
    }

    private static async Task<(string Path, ServiceDto Service)> FindAsync(
        Invocation run, string name, CancellationToken ct)
    {
        try
        {
            var service = await NameSearch.ServiceAsync(run, name, ct);
            return (ApiQuery.Path("services", service.Id, "/logs"), service);
        }
        catch (CliException notFound) when (notFound.ExitCode == ExitCode.NotFound)
        {
            return await FindTaskAsync(run, name, notFound, ct);
        }
    }

    private static async Task<(string Path, ServiceDto Service)> FindTaskAsync(
        Invocation run, string name, CliException notFound, CancellationToken ct)
    {
        try
        {
            var task = await run.Api.GetAsync(ApiQuery.Path("tasks", name), wire => wire.TaskDto, ct);
            var service = await NameSearch.ServiceAsync(run, task.ServiceId ?? "", ct);
            return (ApiQuery.Path("tasks", task.Id, "/logs"), service);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            throw new CliException(
                ExitCode.NotFound, $"there is no service or task \"{name}\"", notFound.Where, notFound.Fix);
        }
    }
}
