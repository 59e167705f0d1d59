using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The part of a deployment in one namespace.</summary>
/// <param name="cli">the CLI invocation, scoped to that namespace</param>
internal sealed class NamespaceDeploy(Invocation cli, StackPlan plan, StackChanges changes)
{
    public Invocation Cli => cli;

    public StackPlan Plan => plan;

    /// <summary>The planned changes. Validation adds the managers' diff, placement and warnings.</summary>
    public StackChanges Changes { get; set; } = changes;

    /// <summary>Empty for a Compose stack, which has only the command's namespace.</summary>
    public string Name { get; init; } = "";

    public bool IsNew { get; init; }

    /// <summary>Only the limits that change; null if none does.</summary>
    public QuotaDto? Quota { get; init; }

    public bool IsEmpty => !IsNew && Quota is null && Changes.IsEmpty;

    /// <summary>For requests sent before the namespace is created: uses the default namespace if it is new.</summary>
    public Invocation ExistingCli => IsNew ? cli.In(TargetNamespaces.Default) : cli;
}
