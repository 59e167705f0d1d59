using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Rendering;

/// <summary>An output that keeps a list unformatted, so that it can be joined with other lists.</summary>
internal sealed class CollectedList() : StringWriter(CultureInfo.InvariantCulture)
{
    /// <summary>Null if the command printed only lines.</summary>
    public ListCells? Cells { get; set; }
}

/// <param name="Shown">the fields of the default table</param>
internal sealed record ListCells(
    IReadOnlyList<Column<JsonObject>> Columns, IReadOnlyList<string> Shown, IReadOnlyList<JsonObject> Rows);
