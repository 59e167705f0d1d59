using System.Globalization;
using System.Text;

namespace Orchestrator.Client.Rendering;

public sealed class TextTable(params string[] header)
{
    private const int MinColumn = 10;
    private const int Gap = 3;

    private readonly List<string[]> _rows = header.Length > 0 ? [header] : [];

    public void Add(params string[] cells) => _rows.Add(Array.ConvertAll(cells, TerminalText.EscapeLine));

    /// <summary>For a command's only table, which is joined with those of other contexts.</summary>
    public void WriteListTo(TextWriter output)
    {
        if (output is CollectedOutput { Rows: [] } collected)
            collected.Rows = _rows;
        else
            WriteTo(output);
    }

    public void WriteTo(TextWriter output)
    {
        var widths = Widths();
        var line = new StringBuilder();
        foreach (var row in _rows)
        {
            line.Clear();
            for (var i = 0; i < row.Length; i++)
                line.Append(row[i]).Append(' ', i == row.Length - 1 ? 0 : widths[i] - Length(row[i]));
            output.WriteLine(line.ToString().TrimEnd(' '));
        }
    }

    private int[] Widths()
    {
        var widths = new int[_rows.Count == 0 ? 0 : _rows.Max(row => row.Length)];
        foreach (var row in _rows)
            for (var i = 0; i < row.Length; i++)
                widths[i] = Math.Max(widths[i], Math.Max(MinColumn, Length(row[i]) + Gap));
        return widths;
    }

    /// <summary>The width in terminal columns: a surrogate pair counts as one, a combining mark as zero.</summary>
    private static int Length(string text) => text.EnumerateRunes().Count(rune => Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.NonSpacingMark or UnicodeCategory.EnclosingMark or UnicodeCategory.Format));
}
