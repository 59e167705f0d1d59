using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <summary>Prints rows as a table, as JSON lines, or through a template.</summary>
/// <param name="shown">the fields of the default table, in order, if they are not selected by the columns</param>
public sealed class ListView<T>(IReadOnlyList<Column<T>> columns, IReadOnlyList<string>? shown = null)
{
    private const string TablePrefix = "table";

    private readonly TemplateSchema _schema = TemplateSchema.Of(columns.Select(column => column.Field).ToList());

    private readonly IReadOnlyList<string> _shown =
        shown ?? [.. columns.Where(column => column.IsShown).Select(column => column.Field)];

    /// <param name="format">null or <c>table</c>, <c>json</c>, <c>table TEMPLATE</c>, or a template</param>
    /// <exception cref="CliException">the template is invalid</exception>
    public void Write(TextWriter output, IReadOnlyList<T> rows, string? format)
    {
        if (output is CollectedList collected)
            collected.Cells = CellsOf(rows);
        else if (string.IsNullOrEmpty(format) || format == TablePrefix)
            WriteTable(output, rows);
        else if (format == "json")
            WriteLines(output, rows, "{{json .}}");
        else if (format.StartsWith(TablePrefix + " ", StringComparison.Ordinal))
            WriteTable(output, rows, format[TablePrefix.Length..].TrimStart());
        else
            WriteLines(output, rows, format);
    }

    private ListCells CellsOf(IReadOnlyList<T> rows) => new(
        [
            .. columns.Select(column =>
                new Column<JsonObject>(column.Field, row => row[column.Field]?.DeepClone()) { Header = column.Header }),
        ],
        _shown,
        [.. rows.Select(row => ToJson(column => column.JsonOf(row)))]);

    private void WriteTable(TextWriter output, IReadOnlyList<T> rows)
    {
        var selected = _shown.Select(field => columns.Single(column => column.Field == field)).ToList();
        var table = new TextTable([.. selected.Select(column => column.Header)]);
        foreach (var row in rows)
            table.Add(selected.Select(column => column.Value(row)).ToArray());
        table.WriteListTo(output);
    }

    private void WriteTable(TextWriter output, IReadOnlyList<T> rows, string format)
    {
        var render = FormatOption.Parse(format, _schema);
        var table = new TextTable(render(ToJson(column => column.Header)).Split('\t'));
        foreach (var row in rows)
            table.Add(render(ToJson(column => WithoutTabs(column.JsonOf(row)))).Split('\t'));
        table.WriteListTo(output);

        // A value's tab would start another cell.
        static JsonNode? WithoutTabs(JsonNode? cell) =>
            cell is JsonValue value && value.TryGetValue(out string? text) ? TerminalText.EscapeLine(text) : cell;
    }

    private void WriteLines(TextWriter output, IReadOnlyList<T> rows, string format)
    {
        var print = FormatOption.Printer(output, format, _schema);
        // A misspelt field is an error in an empty list, too.
        if (rows.Count == 0)
            FormatOption.Parse(format, _schema)(ToJson(_ => ""));
        foreach (var row in rows)
            print(ToJson(column => column.JsonOf(row)));
    }

    private JsonObject ToJson(Func<Column<T>, JsonNode?> valueOf)
    {
        var json = new JsonObject();
        foreach (var column in columns)
            json[column.Field] = valueOf(column);
        return json;
    }
}
