using System.Text.Json.Nodes;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Client.Rendering;

/// <summary>Parses and renders --format templates. Errors point at their position.</summary>
internal static class FormatOption
{
    /// <summary>Prints a line for each object. A script gets the exact values, and a terminal escaped ones.</summary>
    public static Action<JsonNode?> Printer(TextWriter output, string format, TemplateSchema schema)
    {
        var render = Parse(format, schema, EscapingWriter.IsTerminal(output) ? TerminalText.Escape : null);
        return value => EscapingWriter.Bypass(output).WriteLine(render(value));
    }

    public static Func<JsonNode?, string> Parse(
        string format, TemplateSchema schema, Func<string, string>? escape = null)
    {
        // The shell passes \t and \n as two characters each.
        var text = format.Replace("\\t", "\t", StringComparison.Ordinal).Replace("\\n", "\n", StringComparison.Ordinal);
        var template = Guard(text, () => TextTemplate.Parse(text));
        return value => Guard(text, () => template.Render(value, schema, escape));
    }

    private static T Guard<T>(string text, Func<T> step)
    {
        try
        {
            return step();
        }
        catch (TemplateException error)
        {
            var line = text.Replace('\t', ' ').Replace('\n', ' ');
            var pointer = new string(' ', Math.Clamp(error.Position, 0, line.Length));
            throw CliException.Usage(
                $"invalid --format: {error.Problem}",
                $"{line}\n{pointer}^ here (character {error.Position + 1})",
                "See all fields of a row: --format json");
        }
    }
}
