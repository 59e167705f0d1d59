using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceTasks
{
    public static CliCommand Build() => new(
        "service ps", "List the tasks of services, with the reason for any that are not running.", RunAsync)
    {
        Examples = ["swarmnet service ps web",
            "swarmnet service ps web --filter desired-state=running --format '{{.Name}} {{.Node}}'"],
        Names = ServiceClient.Kind,
        Flags = TaskRows.Flags("id, name, node, desired-state", "Only print task IDs"),
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var filters = cli.Filters("id", "name", "node", "desired-state", "label").ToList();
        var services = new Dictionary<string, string>(StringComparer.Ordinal);
        var exitCode = await BatchRun.EachAsync(cli, async name =>
        {
            var service = await NameSearch.ServiceAsync(cli, name, ct);
            services[service.Id] = service.Spec.Name ?? service.Id;
        });
        if (services.Count == 0)
            return exitCode;
        filters.AddRange(services.Keys.Select(id => new KeyValuePair<string, string>("service", id)));
        TaskRows.Write(cli, await TaskListing.RowsAsync(cli, filters, !cli.IsOn("--no-resolve"), ct, services));
        return exitCode;
    }
}
