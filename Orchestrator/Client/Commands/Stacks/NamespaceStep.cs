using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The part of a deployment in one namespace.</summary>
/// <param name="run">the CLI invocation, scoped to that namespace</param>
internal sealed class NamespaceStep(Invocation run, StackPlan plan, StackSteps steps)
{
    public Invocation Run => run;

    public StackPlan Plan => plan;

    /// <summary>The planned changes. Validation adds the managers' diff, placement and warnings.</summary>
    public StackSteps Steps { get; set; } = steps;

    /// <summary>Empty for a Compose stack, which has only the command's namespace.</summary>
    public string Name { get; init; } = "";

    public bool IsNew { get; init; }

    /// <summary>Only the limits that change; null if none does.</summary>
    public QuotaDto? Quota { get; init; }

    public bool IsEmpty => !IsNew && Quota is null && Steps.IsEmpty;

    /// <summary>For requests sent before the namespace is created: uses the default namespace if it is new.</summary>
    public Invocation ExistingRun => IsNew ? run.In(TargetNamespaces.Default) : run;
}
