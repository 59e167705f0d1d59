using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Tasks;

/// <summary>Lists tasks with their service and node names, newest first within a slot.</summary>
internal static class TaskListing
{
    /// <summary>Keeps a URL below 8 KiB, the default limit of common reverse proxies.</summary>
    private const int MaxIdsInFilter = 150;

    /// <param name="named">false shows the IDs of services and nodes instead</param>
    /// <param name="known">the names of services and nodes that the caller has read already, by ID</param>
    public static async Task<IReadOnlyList<TaskRow>> RowsAsync(
        Invocation cli, IReadOnlyList<KeyValuePair<string, string>> filters, bool named, CancellationToken ct,
        IReadOnlyDictionary<string, string>? known = null)
    {
        var tasks = await cli.Api.ListTasksAsync(filters, ct);
        if (tasks.Count == 0)
            return [];
        var names = named ? await NamesAsync(cli, tasks, known, ct) : [];
        var hints = cli.Hints;
        foreach (var status in tasks.Select(task => task.Status).Where(status => status.Err is not null))
            status.Err = hints.Apply(status.Err!);
        return Arrange(tasks, id => names.GetValueOrDefault(id, id));
    }

    private static async Task<Dictionary<string, string>> NamesAsync(
        Invocation cli, IReadOnlyList<TaskDto> tasks, IReadOnlyDictionary<string, string>? known, CancellationToken ct)
    {
        var names = known?.ToDictionary(StringComparer.Ordinal) ?? new(StringComparer.Ordinal);
        foreach (var filter in FiltersFor(tasks.Select(task => task.ServiceId).Except(names.Keys)))
            foreach (var service in await cli.Api.ListServicesAsync(filter, false, ct))
                names[service.Id] = service.Spec.Name ?? service.Id;
        foreach (var filter in FiltersFor(tasks.Select(task => task.NodeId).Except(names.Keys)))
            foreach (var node in await cli.Api.ListNodesAsync(filter, ct))
                names[node.Id] = NameSearch.NameOf(node);
        return names;
    }

    /// <returns>the filter of each request; one without a filter if a URL could not hold the IDs</returns>
    private static string?[] FiltersFor(IEnumerable<string?> ids) =>
        ids.OfType<string>().Where(id => id.Length > 0).Distinct().ToList() switch
        {
            [] => [],
            { Count: > MaxIdsInFilter } => [null],
            var few => [FilterSyntax.ToJson([.. few.Select(id => KeyValuePair.Create("id", id))])],
        };

    internal static IReadOnlyList<TaskRow> Arrange(IReadOnlyList<TaskDto> tasks, Func<string, string> nameOf)
    {
        var sorted = tasks
            .Select(task => new TaskRow(task, nameOf(task.ServiceId ?? ""), nameOf(task.NodeId ?? ""), Previous: false))
            .OrderBy(row => row.Name, NaturalOrder.Instance)
            .ThenByDescending(row => row.Task.CreatedAt)
            .ToList();
        return sorted.Select((row, i) => row with { Previous = i > 0 && sorted[i - 1].Name == row.Name }).ToList();
    }
}
