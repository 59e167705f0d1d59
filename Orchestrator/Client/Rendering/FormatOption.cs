using System.Text.Json.Nodes;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Client.Rendering;

/// <summary>Parses and renders --format templates. Errors point at their position.</summary>
internal static class FormatOption
{
    public static TextTemplate Parse(string format)
    {
        var text = Unescape(format);
        try
        {
            return TextTemplate.Parse(text);
        }
        catch (TemplateException e)
        {
            throw Explain(e, text);
        }
    }

    public static string Render(TextTemplate template, string format, JsonNode? value, TemplateSchema schema)
    {
        try
        {
            return template.Render(value, schema);
        }
        catch (TemplateException e)
        {
            throw Explain(e, Unescape(format));
        }
    }

    /// <summary>The shell passes <c>\t</c> and <c>\n</c> as two characters each.</summary>
    private static string Unescape(string format) =>
        format.Replace("\\t", "\t", StringComparison.Ordinal).Replace("\\n", "\n", StringComparison.Ordinal);

    private static CliException Explain(TemplateException error, string text)
    {
        var line = text.Replace('\t', ' ').Replace('\n', ' ');
        var pointer = new string(' ', Math.Clamp(error.Position, 0, line.Length));
        return CliException.Usage(
            $"invalid --format: {error.Problem}",
            $"{line}\n{pointer}^ here (character {error.Position + 1})",
            "See all fields of a row: --format json");
    }
}
