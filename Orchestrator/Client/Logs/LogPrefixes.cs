using Orchestrator.Client.Commands;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Logs;

/// <summary>Builds the prefix of each line: <c>web.2.x1y2z3@node1    | </c>.</summary>
/// <param name="sources">already loaded, so that the columns align from the first line</param>
internal sealed class LogPrefixes(Invocation cli, LogSources sources)
{
    private const string Reset = "\e[0m";

    private static readonly string[] Colours = ["\e[36m", "\e[33m", "\e[32m", "\e[35m", "\e[34m", "\e[31m"];

    private readonly Dictionary<string, string> _labels = new(StringComparer.Ordinal);
    private int? _width;

    public async Task<string> GetAsync(ParsedLine line, CancellationToken ct)
    {
        if (!_labels.TryGetValue(line.TaskId, out var label))
            _labels[line.TaskId] = label = LabelOf(await sources.GetAsync(line, ct));
        if (line.Container.Length > 0)
            label = $"{label}/{line.Container}";
        _width = Math.Max(_width ?? sources.Known.Max(source => LabelOf(source).Length), label.Length);
        var text = TerminalText.EscapeLine(label).PadRight(_width.Value) + " | ";
        return cli.Context.OutIsColoured ? ColourOf(line.TaskId + line.Container) + text + Reset : text;
    }

    private static string ColourOf(string taskId) => Colours[StableHash(taskId) % Colours.Length];

    private static int StableHash(string text) => text.Aggregate(0, (hash, c) => ((hash * 31) + c) & 0xFFFFFF);

    private string LabelOf(LogSource source)
    {
        if (source.Slot is null)
            return $"{source.Service}.{TextFormat.Id(source.TaskId, inFull: false)}@{source.Node}";
        var id = cli.IsOn("--no-task-ids") ? "" : "." + TextFormat.Id(source.TaskId, cli.IsOn("--no-trunc"));
        return $"{source.Service}.{source.Slot}{id}@{source.Node}";
    }
}
