using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <summary>The output of a command in one of several contexts. A table is kept as unformatted cells.</summary>
internal sealed class CollectedOutput() : StringWriter(CultureInfo.InvariantCulture)
{
    /// <summary>With the header first.</summary>
    public IReadOnlyList<string[]> Rows { get; set; } = [];
}

/// <summary>Joins several contexts' output, adding the context as a column, a JSON field or a line prefix.</summary>
internal sealed class MergedOutput(TextWriter output)
{
    private TextTable? _table;
    private JsonArray? _array;
    private bool _isIndented;

    /// <summary>Whether the result is shown as a table or as JSON.</summary>
    public bool IsListing { get; private set; }

    public void Add(string context, CollectedOutput collected)
    {
        if (collected.Rows.Count > 0)
            AddRows(context, collected.Rows);
        var text = collected.ToString();
        var lines = text.Length == 0 ? [] : text.TrimEnd('\n').Split('\n');
        if (Parse(text) is JsonArray array && array.All(item => item is JsonObject))
        {
            (_array, _isIndented, IsListing) = (_array ?? [], _isIndented || lines.Length > 1, true);
            foreach (var item in array)
                _array.Add((JsonNode)Labelled(context, item!.DeepClone().AsObject()));
            return;
        }
        foreach (var line in lines)
        {
            var json = Parse(line) as JsonObject;
            IsListing |= json is not null;
            output.WriteLine(json is null ? $"{context}: {line}" : JsonText.Compact(Labelled(context, json)));
        }
        output.Flush();
    }

    public void Finish()
    {
        _table?.WriteTo(output);
        if (_array is not null)
            output.WriteLine(_isIndented ? JsonText.Indented(_array) : JsonText.Compact(_array));
        output.Flush();
    }

    private void AddRows(string context, IReadOnlyList<string[]> rows)
    {
        if (_table is null)
        {
            (_table, IsListing) = (new TextTable(), true);
            _table.Add(["CONTEXT", .. rows[0]]);
        }
        foreach (var row in rows.Skip(1))
            _table.Add([context, .. row]);
    }

    private static JsonObject Labelled(string context, JsonObject json)
    {
        json["Context"] = context;
        return json;
    }

    private static JsonNode? Parse(string text)
    {
        try
        {
            return text is ['[' or '{', ..] ? JsonNode.Parse(text) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
