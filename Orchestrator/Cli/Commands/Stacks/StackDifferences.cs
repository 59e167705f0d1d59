using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Placements;
using Orchestrator.Cli.Commands.Services;

namespace Orchestrator.Cli.Commands.Stacks;

/// <summary>What a deployment would come to, for people: a sign for each thing, and its fields below it.</summary>
internal static class StackDifferences
{
    private const string Come = "+";
    private const string Changed = "~";
    private const string Gone = "-";

    public static void Write(TextWriter output, StackSteps steps)
    {
        if (steps.IsEmpty)
        {
            output.WriteLine("Nothing would change.");
            return;
        }
        foreach (var service in steps.Removed)
            output.WriteLine($"{Gone} service {service.Spec.Name}");
        foreach (var network in steps.Networks)
            output.WriteLine($"{Come} network {network.Name}");
        Write(output, "secret", steps.Secrets);
        Write(output, "config", steps.Configs);
        foreach (var step in steps.Services.Where(step => step.IsChange))
        {
            Write(output, step);
            foreach (var warning in step.Change?.Warnings ?? step.Placement?.Warnings ?? [])
                output.WriteLine($"    warning: {warning}");
        }
        output.WriteLine(Sum(steps));
    }

    private static void Write(TextWriter output, string kind, ImmutableArray<FileStep> files)
    {
        foreach (var file in files)
            if (file.Kind == FileStepKind.Create)
                output.WriteLine($"{Come} {kind} {file.Name}");
            else if (file.Kind != FileStepKind.None)
                output.WriteLine($"{Changed} {kind} {file.Name}: "
                    + (file.Kind == FileStepKind.Label ? "labels changed" : "content changed"));
    }

    private static void Write(TextWriter output, ServiceStep step)
    {
        if (step.Before is null)
        {
            output.WriteLine($"{Come} service {step.Name}: "
                + ShownWords.Image(step.Wanted.TaskTemplate?.ContainerSpec?.Image, inFull: false) + Waits(step));
            return;
        }
        if (step.Change is not { } change)
        {
            output.WriteLine($"{Changed} service {step.Name}: must wait for another service: {step.InTheWay}");
            return;
        }
        output.WriteLine($"{Changed} service {step.Name}: {Replaced(change)}");
        foreach (var field in change.Changes)
            output.WriteLine($"    {SpecChanges.Line(field)}");
    }

    private static string Waits(ServiceStep step) =>
        step.InTheWay is { } why ? $", which must wait for another service: {why}"
            : step.Placement is not { } plan ? ""
            : plan.Placed == plan.Tasks ? $", {DecisionText.Count(plan.Tasks, "task")}"
            : $", {plan.Placed} of {DecisionText.Count(plan.Tasks, "task")} can be scheduled now: {plan.Next.Reason}";

    private static string Replaced(ServiceChangeDto change) => change.RunsAgain
        ? "the job would run again"
        : $"{change.Replaced} of {DecisionText.Count(change.Tasks, "task")} would be replaced";

    private static string Sum(StackSteps steps) =>
        $"Nothing was changed. Services: {steps.Services.Count(step => step.Before is null)} to create, "
            + $"{steps.Services.Count(step => step.Before is not null && step.IsChange)} to change, "
            + $"{steps.Removed.Length} to remove.";
}
