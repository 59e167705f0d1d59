namespace Orchestrator.Tests.Support.Compatibility;

/// <summary>A result on which a script for the previous release could rely, and which has changed.</summary>
/// <param name="Field"><c>exit</c>, <c>output</c>, a JSON path, <c>columns</c>, <c>rows</c> or the heading of a column</param>
internal sealed record Difference(string Field, string Old, string New);

/// <summary>A difference between a recording and a run of its scenario.</summary>
/// <param name="Client"><c>new</c>, or <c>old</c> if the previous release's client ran</param>
internal sealed record Finding(string Client, string Scenario, string Variant, string Step, Difference Difference)
{
    public string Errors { get; init; } = "";

    /// <summary>The first line is an entry for the allowed differences.</summary>
    public override string ToString() =>
        $"{Client} | {Scenario} {Variant} | {Difference.Field} | {Step}\n    was: {Difference.Old}\n    now: {Difference.New}"
        + (Difference.Field == "exit" && Errors.Length > 0 ? $"\n    {Errors}" : "");
}

/// <summary>
/// Compares results. Columns that are appended to a table are not differences, and neither are added JSON fields. A field
/// that was null counts as absent.
/// </summary>
internal static class Comparison
{
    private const string Missing = "(missing)";

    public static IEnumerable<Finding> Compare(
        string client, Scenario scenario, string variant,
        IReadOnlyDictionary<string, StepResult> old, IReadOnlyDictionary<string, StepResult> now) =>
        scenario.Steps.SelectMany(step =>
            Compare(step.Kind, old[step.Key], now[step.Key]).Select(difference =>
                new Finding(client, scenario.Name, variant, step.Key, difference) { Errors = now[step.Key].Errors }));

    public static IEnumerable<Difference> Compare(StepKind kind, StepResult old, StepResult now)
    {
        // With another exit code, the output differs as a consequence.
        if (old.ExitCode != now.ExitCode)
            return [new Difference("exit", $"{old.ExitCode}", $"{now.ExitCode}")];
        return kind switch
        {
            StepKind.Json or StepKind.Fields => CompareFields(old.Lines, now.Lines),
            StepKind.Table or StepKind.Columns when !old.Lines.IsEmpty && !now.Lines.IsEmpty => CompareTables(old.Lines, now.Lines),
            _ => CompareLists("output", old.Lines, now.Lines),
        };
    }

    private static IEnumerable<Difference> CompareLists(string field, IEnumerable<string> old, IEnumerable<string> now) =>
        old.SequenceEqual(now) ? [] : [new Difference(field, string.Join("\\n", old), string.Join("\\n", now))];

    private static IEnumerable<Difference> CompareFields(ImmutableArray<string> old, ImmutableArray<string> now)
    {
        var values = Fields(now);
        foreach (var field in Fields(old))
        {
            foreach (var value in field.Except(values[field.Key]))
            {
                var isAddition = value == "null" || (value == "{}"
                    && values.Any(other => other.Key.StartsWith($"{field.Key}.", StringComparison.Ordinal)));
                if (!isAddition)
                    yield return new Difference(field.Key, value, values[field.Key].FirstOrDefault() ?? Missing);
            }
        }
    }

    private static ILookup<string, string> Fields(ImmutableArray<string> lines) =>
        lines.Select(line => line.Split(StepResult.ValueSeparator, 2)).ToLookup(parts => parts[0], parts => parts[1]);

    private static IEnumerable<Difference> CompareTables(ImmutableArray<string> oldLines, ImmutableArray<string> newLines)
    {
        var old = oldLines.Select(line => line.Split(StepResult.CellSeparator)).ToArray();
        var now = newLines.Select(line => line.Split(StepResult.CellSeparator)).ToArray();
        // Scripts select columns by position, so an inserted column is a difference.
        if (!now[0].Take(old[0].Length).SequenceEqual(old[0]))
            yield return new Difference("columns", oldLines[0], newLines[0]);
        if (old.Length != now.Length)
        {
            yield return CompareLists("rows", oldLines.Skip(1), newLines.Skip(1)).Single();
            yield break;
        }
        foreach (var heading in old[0].Intersect(now[0]))
        {
            foreach (var difference in CompareLists(heading, Cells(old, heading), Cells(now, heading)))
                yield return difference;
        }
    }

    private static IEnumerable<string> Cells(string[][] table, string heading) =>
        table.Skip(1).Select(row => row[Array.IndexOf(table[0], heading)]);
}
