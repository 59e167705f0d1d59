using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints a plan: +, ~ or - for each object, with its changed fields below.</summary>
internal static class StackDiff
{
    private static readonly string[] Kinds =
    [
        StackChangeDto.Namespace, StackChangeDto.Network, StackChangeDto.Secret, StackChangeDto.Config,
        StackChangeDto.ServiceName, StackChangeDto.Service, StackChangeDto.BackupPolicy,
    ];

    /// <param name="cliOf">returns <paramref name="cli"/> itself for the command's own namespace</param>
    /// <param name="output">null for standard output</param>
    /// <returns>the exit code</returns>
    public static int Write(
        Invocation cli, StackPlanDto plan, Func<NamespacePlanDto, Invocation> cliOf, TextWriter? output = null)
    {
        output ??= cli.Out;
        var differs = plan.Namespaces.Any(ns => ns.Differs());
        var changed = plan.Namespaces.Where(ns => differs && (ns.HasChanges() || ns.Differs())).ToList();
        foreach (var ns in plan.Namespaces)
            DeploymentOutput.WriteMessages(cliOf(ns), ns);
        foreach (var ns in changed)
            Write(cliOf(ns), output, ns, hasHeading: plan.Namespaces.Count > 1 || cliOf(ns) != cli);
        if (differs)
            return ExitCode.Changes;
        // Scripts compare standard output.
        OneShotLines.Write(cli, cli.Error, plan.Namespaces.SelectMany(ns => ns.OneShots), isPreview: true);
        output.WriteLine("Nothing would change.");
        return ExitCode.Ok;
    }

    private static void Write(Invocation cli, TextWriter output, NamespacePlanDto plan, bool hasHeading)
    {
        var changes = plan.Changes.Where(one => one.IsChange())
            .OrderBy(change => change.Action != StackChangeDto.Remove ? Array.IndexOf(Kinds, change.Kind) + Kinds.Length
                : change.Kind == StackChangeDto.Service ? 0 : 1).ToList();
        if (changes.Find(change => change.Kind == StackChangeDto.Namespace) is { } own)
        {
            Write(output, own);
            changes.Remove(own);
            if (changes.Count == 0)
                return;
        }
        else if (hasHeading)
            output.WriteLine($"Namespace {plan.Name}:");
        changes.ForEach(change => Write(output, change));
        OneShotLines.Write(cli, output, plan.OneShots, isPreview: true);
        var runs = plan.OneShots.Count(verdict => verdict.Action == OneShotVerdictDto.Run);
        output.WriteLine($"Nothing was changed. Services: {Count(StackChangeDto.Create)} to create, "
            + $"{Count(StackChangeDto.Update)} to change, {Count(StackChangeDto.Remove)} to remove."
            + (runs > 0 ? $" One-shots: {runs} to run." : ""));

        int Count(string action) => changes.Count(one => one.Kind == StackChangeDto.Service && one.Action == action);
    }

    public static void Write(TextWriter output, StackChangeDto change)
    {
        var sign = change.Action switch { StackChangeDto.Create => '+', StackChangeDto.Remove => '-', _ => '~' };
        var summary = change.Summary is null ? "" : $": {change.Summary}";
        output.WriteLine($"{sign} {change.Kind.Replace('-', ' ')} {change.Name}{summary}");
        if (change.Resumes)
            output.WriteLine("    the paused update would resume");
        foreach (var line in SpecChanges.Lines(change.Fields ?? []))
            output.WriteLine($"    {line}");
        ServiceDefaults.Write(output, "    default ", change.Defaults);
        foreach (var warning in change.Warnings ?? [])
            output.WriteLine($"    warning: {warning}");
    }
}
