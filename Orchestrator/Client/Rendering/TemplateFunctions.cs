using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Client.Rendering;

internal static class TemplateFunctions
{
    private static readonly ImmutableArray<string> Names =
    [
        "json", "upper", "lower", "title", "join", "split", "len", "index", "eq", "ne", "not", "and", "or", "print",
        "println", "truncate",
    ];

    public static void Check(TemplateNode node)
    {
        if (node is not CallNode { Function: var name } || Names.Contains(name))
            return;
        var hint = char.IsUpper(name[0]) ? $"did you mean .{name}?" : $"available: {string.Join(", ", Names)}";
        throw new TemplateException($"unknown function \"{name}\": {hint}", node.Position);
    }

    public static JsonNode? Call(CallNode call, IReadOnlyList<JsonNode?> arguments)
    {
        JsonNode? Argument(int i) => i < arguments.Count
            ? arguments[i]
            : throw new TemplateException($"{call.Function} needs {i + 1} or more arguments", call.Position);
        JsonNode? Last() => Argument(Math.Max(arguments.Count - 1, 0));
        string Text(int i) => TemplateValues.ToText(Argument(i));

        return call.Function switch
        {
            "json" => JsonText.Compact(Argument(0)),
            "upper" => Text(0).ToUpperInvariant(),
            "lower" => Text(0).ToLowerInvariant(),
            "title" => TextFormat.Capitalize(Text(0)),
            "join" => string.Join(Text(1), TemplateValues.Elements(Argument(0)).Select(TemplateValues.ToText)),
            "split" => new JsonArray([.. Text(0).Split(Text(1)).Select(part => (JsonNode?)part)]),
            "len" => TemplateValues.Count(Argument(0)),
            "index" => arguments.Skip(1)
                .Aggregate(Argument(0), (value, key) => Index(value, TemplateValues.ToText(key), call.Position)),
            "eq" => arguments.Skip(1).Any(other => TemplateValues.ToText(other) == Text(0)),
            "ne" => Text(0) != Text(1),
            "not" => !TemplateValues.IsTrue(Argument(0)),
            "and" => arguments.FirstOrDefault(value => !TemplateValues.IsTrue(value), Last()),
            "or" => arguments.FirstOrDefault(TemplateValues.IsTrue, Last()),
            "print" => string.Concat(arguments.Select(TemplateValues.ToText)),
            "println" => string.Join(' ', arguments.Select(TemplateValues.ToText)) + "\n",
            "truncate" => Truncate(Text(0), Text(1), call.Position),
            _ => throw new UnreachableException(),
        };
    }

    private static JsonNode? Index(JsonNode? value, string key, int position) => value switch
    {
        JsonObject map => map[key],
        JsonArray list when int.TryParse(key, CultureInfo.InvariantCulture, out var i) && i >= 0 && i < list.Count =>
            list[i],
        JsonArray list => throw new TemplateException(
            $"index {key} is out of range for a list of {list.Count} elements", position),
        _ => null,
    };

    private static string Truncate(string text, string length, int position) =>
        int.TryParse(length, CultureInfo.InvariantCulture, out var count) && count >= 0
            ? text[..Math.Min(count, text.Length)]
            : throw new TemplateException("truncate needs a string and a number", position);
}
