using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints the diff of a deployment: +, ~ or - for each object, with its changed fields below.</summary>
internal static class StackDiff
{
    private const string Added = "+";
    private const string Changed = "~";
    private const string Deleted = "-";

    public static void Write(TextWriter output, StackSteps steps)
    {
        if (steps.IsEmpty)
        {
            output.WriteLine("Nothing would change.");
            return;
        }
        foreach (var service in steps.Removed)
            output.WriteLine($"{Deleted} service {service.Spec.Name}");
        foreach (var name in steps.RemovedNames)
            output.WriteLine($"{Deleted} service name {name.Spec.Name}");
        foreach (var secret in steps.RemovedSecrets)
            output.WriteLine($"{Deleted} secret {secret.Spec.Name}");
        foreach (var config in steps.RemovedConfigs)
            output.WriteLine($"{Deleted} config {config.Spec.Name}");
        foreach (var policy in steps.RemovedBackups)
            output.WriteLine($"{Deleted} backup policy {policy.Volume}");
        foreach (var network in steps.Networks)
            output.WriteLine($"{Added} network {network.Name}");
        Write(output, "secret", steps.Secrets);
        Write(output, "config", steps.Configs);
        foreach (var step in steps.Names.Where(step => step.IsChange))
            Write(output, step);
        foreach (var step in steps.Services.Where(step => step.IsChange))
        {
            Write(output, step);
            foreach (var warning in step.Warnings)
                output.WriteLine($"    warning: {warning}");
        }
        foreach (var step in steps.Backups)
        {
            output.WriteLine($"{(step.Before is null ? Added : Changed)} backup policy {step.Volume}");
            foreach (var line in step.Differences)
                output.WriteLine($"    {line}");
        }
        output.WriteLine(Summary(steps));
    }

    private static void Write(TextWriter output, string kind, ImmutableArray<FileStep> files)
    {
        foreach (var file in files)
            if (file.Kind == FileStepKind.Create)
                output.WriteLine($"{Added} {kind} {file.Name}");
            else if (file.Kind != FileStepKind.None)
                output.WriteLine($"{Changed} {kind} {file.Name}: "
                    + (file.Kind == FileStepKind.Label ? "labels changed" : "content changed"));
    }

    private static void Write(TextWriter output, ServiceNameStep step)
    {
        output.WriteLine($"{(step.Before is null ? Added : Changed)} service name {step.Wanted.Name}");
        if (step.Before is null)
            return;
        foreach (var (before, after) in Fields(step.Before.Spec).Zip(Fields(step.Wanted)))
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
            (nameof(spec.Headless), Word(spec.Headless)), (nameof(spec.PublishNotReady), Word(spec.PublishNotReady)),
            (nameof(spec.BySource), Word(spec.BySource)), (nameof(spec.ExternalName), spec.ExternalName ?? ""),
        ];

        static string Word(bool isOn) => isOn ? "true" : "false";
    }

    private static void Write(TextWriter output, ServiceStep step)
    {
        if (step.Before is null)
        {
            output.WriteLine($"{Added} service {step.Name}: "
                + TextFormat.Image(step.Wanted.TaskTemplate?.ContainerSpec?.Image, inFull: false)
                + PlacementNote(step));
            return;
        }
        if (step.Change is not { } change)
        {
            output.WriteLine($"{Changed} service {step.Name}: depends on other changes: {step.PreviewError}");
            return;
        }
        output.WriteLine($"{Changed} service {step.Name}: {Replaced(change)}");
        if (step.Resumes)
            output.WriteLine("    the paused update would resume");
        foreach (var field in change.Changes)
            output.WriteLine($"    {SpecChanges.Line(field)}");
    }

    private static string PlacementNote(ServiceStep step) =>
        step.PreviewError is { } reason ? $", which depends on other changes: {reason}"
            : step.Placement is not { } plan ? ""
            : plan.Placed == plan.Tasks ? $", {DecisionText.Count(plan.Tasks, "task")}"
            : $", {plan.Placed} of {DecisionText.Count(plan.Tasks, "task")} can be scheduled now: {plan.Next.Reason}";

    private static string Replaced(ServiceChangeDto change) => change.RunsAgain
        ? "the job would run again"
        : $"{change.Replaced} of {DecisionText.Count(change.Tasks, "task")} would be replaced";

    private static string Summary(StackSteps steps) =>
        $"Nothing was changed. Services: {steps.Services.Count(step => step.Before is null)} to create, "
            + $"{steps.Services.Count(step => step.Before is not null && step.IsChange)} to change, "
            + $"{steps.Removed.Length} to remove.";
}
