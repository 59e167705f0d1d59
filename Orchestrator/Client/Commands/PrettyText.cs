using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands;

/// <summary>Writes names and values in two columns, indented by depth. Empty values are omitted.</summary>
internal sealed class PrettyText(TextWriter output)
{
    private const int Column = 24;

    public void Title(string name) => Write($"{name}:");

    public void Line(string name, string? value, int depth = 0)
    {
        if (!string.IsNullOrEmpty(value))
            Write($"{new string(' ', depth)}{(name + ":").PadRight(Column - depth)}{value}");
    }

    public void Map(string name, IReadOnlyDictionary<string, string>? map)
    {
        if (map is null or { Count: 0 })
            return;
        Title(name);
        foreach (var (key, value) in map.OrderBy(pair => pair.Key, StringComparer.Ordinal))
            Write($" - {key}{(value.Length > 0 ? "=" + value : "")}");
    }

    public void List(string name, IEnumerable<string>? values, int depth = 0) =>
        Line(name, values is null ? null : string.Join(", ", values), depth);

    private void Write(string line) => output.WriteLine(TerminalText.EscapeLine(line));
}
