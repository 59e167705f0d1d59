using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Logs;

/// <summary>Builds the prefix of each line: <c>web.2.x1y2z3@node1    | </c>. Names are cached.</summary>
internal sealed class LogPrefixes(Invocation cli)
{
    private const string Reset = "\e[0m";

    private static readonly string[] Colours = ["\e[36m", "\e[33m", "\e[32m", "\e[35m", "\e[34m", "\e[31m"];

    private readonly Dictionary<string, string> _labels = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _services = new(StringComparer.Ordinal);
    private int _width;

    /// <summary>Loads the existing tasks, so that the columns align from the first line.</summary>
    public async Task LoadAsync(IReadOnlyList<ServiceDto> services, CancellationToken ct)
    {
        foreach (var service in services)
            _services[service.Id] = service.Spec.Name ?? service.Id;
        foreach (var node in await cli.Api.ListNodesAsync(null, ct))
            _nodes[node.Id] = NameSearch.NameOf(node);
        foreach (var task in await cli.Api.ListTasksAsync(
            [.. services.Select(service => KeyValuePair.Create("service", service.Id))], ct))
            _labels[task.Id] = LabelOf(task);
        _width = _labels.Values.Select(label => label.Length).DefaultIfEmpty().Max();
    }

    public async Task<string> GetAsync(ParsedLine line, CancellationToken ct)
    {
        if (!_labels.TryGetValue(line.TaskId, out var label))
            _labels[line.TaskId] = label = await LookUpAsync(line, ct);
        if (line.Container.Length > 0)
            label = $"{label}/{line.Container}";
        _width = Math.Max(_width, label.Length);
        var text = label.PadRight(_width) + " | ";
        return cli.Context.OutIsColoured ? ColourOf(line.TaskId + line.Container) + text + Reset : text;
    }

    private static string ColourOf(string taskId) => Colours[StableHash(taskId) % Colours.Length];

    private static int StableHash(string text) => text.Aggregate(0, (hash, c) => ((hash * 31) + c) & 0xFFFFFF);

    private async Task<string> LookUpAsync(ParsedLine line, CancellationToken ct)
    {
        try
        {
            var task = await cli.Api.GetTaskAsync(line.TaskId, ct);
            if (task.NodeId is { Length: > 0 } nodeId && !_nodes.ContainsKey(nodeId))
                _nodes[nodeId] = NameSearch.NameOf(await cli.Api.GetNodeAsync(nodeId, ct));
            return LabelOf(task);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            var id = TextFormat.Id(line.TaskId, inFull: false);
            return $"{Name(_services, line.ServiceId)}.{id}@{Name(_nodes, line.NodeId)}";
        }
    }

    private string LabelOf(TaskDto task)
    {
        var slot = TextFormat.Slot(task) ?? TextFormat.Id(task.NodeId ?? "", inFull: false);
        var id = cli.IsOn("--no-task-ids") ? "" : "." + TextFormat.Id(task.Id, cli.IsOn("--no-trunc"));
        return $"{Name(_services, task.ServiceId ?? "")}.{slot}{id}@{Name(_nodes, task.NodeId ?? "")}";
    }

    private string Name(Dictionary<string, string> names, string id) =>
        cli.IsOn("--no-resolve") ? TextFormat.Id(id, cli.IsOn("--no-trunc")) : names.GetValueOrDefault(id, id);
}
