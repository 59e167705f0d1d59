using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints the diff of a deployment: +, ~ or - for each object, with its changed fields below.</summary>
internal static class StackDiff
{
    public static void Write(Invocation cli, StackChanges changes)
    {
        var output = cli.Out;
        if (changes.IsEmpty)
        {
            OneShotLines.Write(cli, cli.Error, changes.OneShots, isPreview: true); // scripts compare standard output
            output.WriteLine("Nothing would change.");
            return;
        }
        foreach (var service in changes.Removed)
            output.WriteLine($"- service {service.Spec.Name}");
        foreach (var name in changes.RemovedNames)
            output.WriteLine($"- service name {name.Spec.Name}");
        foreach (var secret in changes.RemovedSecrets)
            output.WriteLine($"- secret {secret.Spec.Name}");
        foreach (var config in changes.RemovedConfigs)
            output.WriteLine($"- config {config.Spec.Name}");
        foreach (var policy in changes.RemovedBackups)
            output.WriteLine($"- backup policy {policy.Volume}");
        foreach (var network in changes.Networks)
            output.WriteLine($"+ network {network.Name}");
        Write(output, "secret", changes.Secrets);
        Write(output, "config", changes.Configs);
        foreach (var change in changes.Names.Where(change => change.IsChange))
            Write(output, change);
        foreach (var change in changes.Services.Where(change => change.IsChange))
        {
            Write(output, change, changes.OneShots.Any(verdict => IsSkipped(verdict, change)));
            ServiceDefaults.Write(output, "    default ", change.Diff?.Defaults ?? change.Placement?.Defaults);
            foreach (var warning in change.Warnings)
                output.WriteLine($"    warning: {warning}");
        }
        foreach (var change in changes.Backups)
        {
            output.WriteLine($"{(change.Current is null ? "+" : "~")} backup policy {change.Volume}");
            foreach (var line in change.Differences)
                output.WriteLine($"    {line}");
        }
        OneShotLines.Write(cli, output, changes.OneShots, isPreview: true);
        var runs = changes.OneShots.Count(verdict => verdict.Action == OneShotVerdictDto.Run);
        output.WriteLine(Summary(changes) + (runs > 0 ? $" One-shots: {runs} to run." : ""));
    }

    private static bool IsSkipped(OneShotVerdictDto verdict, ServiceChange change) =>
        verdict.Service == change.Name && verdict.Action == OneShotVerdictDto.Skip;

    private static void Write(TextWriter output, string kind, ImmutableArray<FileChange> files)
    {
        foreach (var file in files)
            if (file.Kind == FileChangeKind.Create)
                output.WriteLine($"+ {kind} {file.Name}");
            else if (file.Kind != FileChangeKind.None)
                output.WriteLine($"~ {kind} {file.Name}: "
                    + (file.Kind == FileChangeKind.Label ? "labels changed" : "content changed"));
    }

    private static void Write(TextWriter output, ServiceNameChange change)
    {
        output.WriteLine($"{(change.Current is null ? "+" : "~")} service name {change.Desired.Name}");
        if (change.Current is null)
            return;
        foreach (var (before, after) in Fields(change.Current.Spec).Zip(Fields(change.Desired)))
            if (before.Text != after.Text)
                output.WriteLine("    " + SpecChanges.Line(new SpecChangeDto
                {
                    Field = before.Name,
                    Before = before.Text.Length > 0 ? before.Text : null,
                    After = after.Text.Length > 0 ? after.Text : null,
                }));
    }

    private static (string Name, string Text)[] Fields(ServiceNameSpecDto spec)
    {
        spec = ServiceNameRules.WithDefaults(spec);
        var ports = spec.Ports!.Select(port => $"{port.Name} {port.Port}:{port.TargetPort}/{port.Protocol}".Trim());
        return
        [
            (nameof(spec.DnsName), spec.DnsName!), (nameof(spec.Network), spec.Network!),
            (nameof(spec.Labels), TextFormat.Labels(spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal))),
            (nameof(spec.Services), string.Join(", ", spec.Services!)), (nameof(spec.Ports), string.Join(", ", ports)),
            (nameof(spec.Headless), TextFormat.Bool(spec.Headless)),
            (nameof(spec.PublishNotReady), TextFormat.Bool(spec.PublishNotReady)),
            (nameof(spec.BySource), TextFormat.Bool(spec.BySource)),
            (nameof(spec.ExternalName), spec.ExternalName ?? ""),
        ];
    }

    private static void Write(TextWriter output, ServiceChange change, bool isSkipped)
    {
        if (change.Current is null)
        {
            output.WriteLine($"+ service {change.Name}: "
                + TextFormat.Image(change.Desired.TaskTemplate?.ContainerSpec?.Image, inFull: false)
                + PlacementNote(change));
            return;
        }
        if (change.Diff is not { } diff)
        {
            output.WriteLine($"~ service {change.Name}: depends on other changes: {change.PreviewError}");
            return;
        }
        output.WriteLine($"~ service {change.Name}: {(isSkipped ? "no task would start" : Replaced(diff))}");
        if (change.Resumes && !isSkipped)
            output.WriteLine("    the paused update would resume");
        foreach (var field in diff.Changes)
            output.WriteLine($"    {SpecChanges.Line(field)}");
    }

    private static string PlacementNote(ServiceChange change) => change.Placement switch
    {
        _ when change.PreviewError is { } reason => $", which depends on other changes: {reason}",
        null => "",
        var plan when plan.Placed == plan.Tasks => $", {DecisionText.Count(plan.Tasks, "task")}",
        var plan =>
            $", {plan.Placed} of {DecisionText.Count(plan.Tasks, "task")} can be scheduled now: {plan.Next.Reason}",
    };

    private static string Replaced(ServiceChangeDto diff) => diff.RunsAgain
        ? "the job would run again"
        : $"{diff.Replaced} of {DecisionText.Count(diff.Tasks, "task")} would be replaced";

    private static string Summary(StackChanges changes) =>
        $"Nothing was changed. Services: {changes.Services.Count(change => change.Current is null)} to create, "
            + $"{changes.Services.Count(change => change.Current is not null && change.IsChange)} to change, "
            + $"{changes.Removed.Length} to remove.";
}
