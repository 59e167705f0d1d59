using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Logs;

/// <summary>The task that wrote a line. A name that is unknown is replaced by its ID.</summary>
/// <param name="Slot">the replica's number, or the node's ID for a global task; null if it is unknown</param>
internal sealed record LogSource(string Service, string? Slot, string TaskId, string Node);

/// <summary>Finds the names for the IDs of each line. Names are cached.</summary>
internal sealed class LogSources(Invocation cli)
{
    private readonly Dictionary<string, LogSource> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _services = new(StringComparer.Ordinal);

    public IEnumerable<LogSource> Known => _tasks.Values;

    public async Task LoadAsync(IReadOnlyList<ServiceDto> services, CancellationToken ct)
    {
        if (services.Count == 0)
            return;
        foreach (var service in services)
            _services[service.Id] = service.Spec.Name ?? service.Id;
        foreach (var node in await cli.Api.ListNodesAsync(null, ct))
            _nodes[node.Id] = NameSearch.NameOf(node);
        foreach (var task in await cli.Api.ListTasksAsync(
            [.. services.Select(service => KeyValuePair.Create("service", service.Id))], ct))
            if (_nodes.ContainsKey(task.NodeId ?? "")) // the lines have the name of a node that was removed
                _tasks[task.Id] = SourceOf(task);
    }

    public async ValueTask<LogSource> GetAsync(ParsedLine line, CancellationToken ct)
    {
        if (!_tasks.TryGetValue(line.TaskId, out var source))
            _tasks[line.TaskId] = source = await LookUpAsync(line, ct);
        return source;
    }

    private async Task<LogSource> LookUpAsync(ParsedLine line, CancellationToken ct)
    {
        if (line.Names is { } names)
        {
            _services.TryAdd(line.ServiceId, names.Service);
            _nodes.TryAdd(line.NodeId, names.Node);
            var slot = names.Slot == "0" ? null : names.Slot;
            return new(Name(_services, line.ServiceId), slot, line.TaskId, Name(_nodes, line.NodeId));
        }
        try
        {
            var task = await cli.Api.GetTaskAsync(line.TaskId, ct);
            if (task.NodeId is { Length: > 0 } nodeId && !_nodes.ContainsKey(nodeId))
                _nodes[nodeId] = NameSearch.NameOf(await cli.Api.GetNodeAsync(nodeId, ct));
            return SourceOf(task);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            return new(Name(_services, line.ServiceId), null, line.TaskId, Name(_nodes, line.NodeId));
        }
    }

    private LogSource SourceOf(TaskDto task) => new(
        Name(_services, task.ServiceId ?? ""), TextFormat.Slot(task) ?? TextFormat.Id(task.NodeId ?? "", inFull: false),
        task.Id, Name(_nodes, task.NodeId ?? ""));

    private string Name(Dictionary<string, string> names, string id) =>
        cli.IsOn("--no-resolve") ? TextFormat.Id(id, cli.IsOn("--no-trunc")) : names.GetValueOrDefault(id, id);
}
