using System.CommandLine;
using Orchestrator.Client.Commands.Scheduling;

namespace Orchestrator.Client.Commands.Services;

internal static class SpecChanges
{
    public const string ShowValues = "--show-values";

    private const int MaxValueLength = 60;

    public static Option ShowValuesFlag =>
        Flag.Switch(ShowValues, "Show the values of changed variables; needs the permission to update services");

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
        foreach (var change in plan.Changes)
            output.WriteLine(Line(change));
        ServiceDefaults.Write(output, "Default ", plan.Defaults);
        output.WriteLine(plan.RunsAgain
            ? "Nothing was changed. The job would run again."
            : $"Nothing was changed. {plan.Replaced} of {DecisionText.Count(plan.Tasks, "task")} would be replaced.");
    }

    /// <summary><c>Image: app:1 -> app:2</c>. Without a subject, uses the last two parts of the field path.</summary>
    public static string Line(SpecChangeDto change)
    {
        var parts = change.Field.Split('.');
        var field = change.Subject ?? string.Join('.', parts[Math.Max(0, parts.Length - 2)..]);
        return change switch
        {
            { Before: { } before, After: { } after } => $"{field}: {Truncate(before)} -> {Truncate(after)}",
            { After: { } after } => $"{field}: + {Truncate(after)}",
            _ => $"{field}: - {Truncate(change.Before ?? "")}",
        };
    }

    private static string Truncate(string value) => TextFormat.Truncate(value, MaxValueLength);
}
