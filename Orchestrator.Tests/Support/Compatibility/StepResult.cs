using System.Text.Json;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>The comparable result of a step.</summary>
/// <param name="Lines">normalized text, <c>path = value</c> for JSON, or the cells of a table's rows</param>
internal sealed record StepResult(int ExitCode, ImmutableArray<string> Lines)
{
    public const string CellSeparator = " | ";
    public const string ValueSeparator = " = ";

    private static readonly Regex Heading = new(@"\S+( \S+)*");
    private static readonly Regex StoreIndex = new(@"\.Version(\.Index)?$");

    /// <summary>The standard error, which explains a difference but is neither compared nor recorded.</summary>
    public string Errors { get; init; } = "";

    public static StepResult From(StepKind kind, int exitCode, string output) => new(exitCode, kind switch
    {
        StepKind.Run or StepKind.Until => [],
        StepKind.Text => [.. SplitLines(Normalizer.Apply(output))],
        StepKind.Json => [.. FlattenAll(output, withValues: true)],
        StepKind.Fields => [.. FlattenAll(output, withValues: false).Distinct().Order(StringComparer.Ordinal)],
        StepKind.Table => [.. Rows(SplitLines(output))],
        StepKind.Columns => [.. Rows(SplitLines(output)).Take(1)],
    });

    private static string[] SplitLines(string text) =>
        text.Length == 0 ? [] : (text.EndsWith('\n') ? text[..^1] : text).Split('\n');

    /// <summary>Cuts at the positions of the headings, because a cell may be empty or contain spaces.</summary>
    private static IEnumerable<string> Rows(string[] lines)
    {
        int[] starts = [.. lines.Take(1).SelectMany(header => Heading.Matches(header)).Select(match => match.Index)];
        return lines.Select(line => string.Join(CellSeparator, starts.Select((start, column) =>
        {
            var end = column + 1 < starts.Length ? Math.Min(starts[column + 1], line.Length) : line.Length;
            return Normalizer.Apply(line[Math.Min(start, end)..end].Trim()).Replace('|', '¦');
        })));
    }

    /// <summary>Several documents, as <c>--format json</c> prints for a list, get the paths <c>#0</c>, <c>#1</c> and so on.</summary>
    private static List<string> FlattenAll(string output, bool withValues)
    {
        var documents = new List<JsonElement>();
        var reader = new Utf8JsonReader(
            System.Text.Encoding.UTF8.GetBytes(output), new JsonReaderOptions { AllowMultipleValues = true });
        try
        {
            while (reader.Read())
                documents.Add(JsonElement.ParseValue(ref reader));
        }
        catch (JsonException)
        {
            return [$"documents{ValueSeparator}invalid"];
        }
        if (!withValues || documents.Count == 1)
            return [.. documents.SelectMany(document => Flatten("", document, withValues))];
        return
        [
            $"documents{ValueSeparator}{documents.Count}",
            .. documents.SelectMany((document, index) => Flatten($"#{index}", document, withValues)),
        ];
    }

    private static IEnumerable<string> Flatten(string path, JsonElement value, bool withValues) => value.ValueKind switch
    {
        JsonValueKind.Object when value.EnumerateObject().Any() => value.EnumerateObject()
            .SelectMany(field => Flatten($"{path}.{Normalizer.ApplyToName(field.Name)}", field.Value, withValues)),
        JsonValueKind.Object => [$"{path}{ValueSeparator}{{}}"],
        JsonValueKind.Array when withValues => value.EnumerateArray()
            .SelectMany((item, index) => Flatten($"{path}[{index}]", item, withValues))
            .Prepend($"{path}[]{ValueSeparator}{value.GetArrayLength()}"),
        JsonValueKind.Array => value.EnumerateArray().SelectMany(item => Flatten($"{path}[]", item, withValues))
            .Prepend($"{path}{ValueSeparator}array"),
        _ => [$"{path}{ValueSeparator}{(withValues ? ValueOf(path, value) : TypeOf(value))}"],
    };

    private static string ValueOf(string path, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => $"\"{Normalizer.Apply(value.GetString()!).Replace("\n", "\\n", StringComparison.Ordinal)}\"",
        JsonValueKind.Number when StoreIndex.IsMatch(path) => "<index>",
        _ => value.GetRawText(),
    };

    private static string TypeOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.True or JsonValueKind.False ? "boolean" : value.ValueKind.ToString().ToLowerInvariant();
}
