using System.CommandLine;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Services;

internal static class SpecChanges
{
    public const string ShowValues = "--show-values";

    private const int MaxValueLength = 60, Context = 20;

    public static Option ShowValuesFlag =>
        Flag.Switch(ShowValues, "Show changed variables and commands; needs the permission to update services");

    /// <summary>For a command that prints changes only as a dry run.</summary>
    public static void RequireDryRunForValues(Invocation cli)
    {
        if (cli.IsOn(ShowValues) && !cli.IsOn("--dry-run"))
            throw CliException.Usage($"{ShowValues} requires --dry-run");
    }

    public static void Write(TextWriter output, ServiceChangeDto plan)
    {
        if (plan.Changes.Count == 0 && !plan.RunsAgain)
        {
            output.WriteLine("Nothing would change.");
            return;
        }
        foreach (var line in Lines(plan.Changes))
            output.WriteLine(line);
        ServiceDefaults.Write(output, "Default ", plan.Defaults);
        output.WriteLine(plan.RunsAgain
            ? "Nothing was changed. The job would run again."
            : $"Nothing was changed. {plan.Replaced} of {DecisionText.Count(plan.Tasks, "task")} would be replaced.");
    }

    /// <summary><c>Image: app:1 -> app:2</c>. Without a subject, uses the last two parts of the field path.</summary>
    public static IEnumerable<string> Lines(IReadOnlyList<SpecChangeDto> changes) => changes.Select(change =>
    {
        var field = change.Subject ?? string.Join('.', change.Field.Split('.').TakeLast(2));
        var siblings = changes.Where(other => other.Field == change.Field);
        return change switch
        {
            { Before: { } before, After: { } after } =>
                $"{field}: {Excerpt(before, [after])} -> {Excerpt(after, [before])}",
            { After: { } after } => $"{field}: + {Excerpt(after, siblings.Select(other => other.Before))}",
            _ => $"{field}: - {Excerpt(change.Before ?? "", siblings.Select(other => other.After))}",
        };
    }).Select(TerminalText.EscapeLine);

    /// <summary>Shortens a long value to its start, and its difference from the most similar other one.</summary>
    private static string Excerpt(string value, IEnumerable<string?> others)
    {
        if (value.Length <= MaxValueLength
            || others.OfType<string>().MaxBy(one => Shared(value, one) + Shared(value.Reverse(), one.Reverse()))
                is not { } other)
            return TextFormat.Truncate(value, MaxValueLength);
        var same = Shared(value, other);
        var end = value.Length - Shared(value[same..].Reverse(), other[same..].Reverse());
        var start = same > 2 * Context ? same - Context : 0;
        var length = Math.Max(end + Context - start, MaxValueLength);
        return (start == 0 ? "" : $"{value[..Context]}…") + TextFormat.Truncate(value[start..], length);

        static int Shared(IEnumerable<char> one, IEnumerable<char> two) =>
            one.Zip(two).TakeWhile(pair => pair.First == pair.Second).Count();
    }
}
