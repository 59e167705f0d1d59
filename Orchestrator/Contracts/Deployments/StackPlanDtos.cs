namespace Orchestrator.Contracts;

/// <summary>What a deployment of a <see cref="DesiredStackDto"/> would change, or has changed.</summary>
public sealed record StackPlanDto
{
    /// <summary>Identifies a preview's changes, and the versions of the objects that they replace.</summary>
    public string? Id { get; set; }

    /// <summary>In the order of the document.</summary>
    public IReadOnlyList<NamespacePlanDto> Namespaces { get; set; } = [];
}

public sealed record NamespacePlanDto
{
    public string Name { get; set; } = "";

    /// <summary>The stack revision whose rollout to watch. Absent in a preview, and without a history.</summary>
    public ulong? Revision { get; set; }

    /// <summary>In the order of their application. Includes the services that do not change.</summary>
    public IReadOnlyList<StackChangeDto> Changes { get; set; } = [];

    public IReadOnlyList<OneShotVerdictDto> OneShots { get; set; } = [];

    public IReadOnlyList<string> Notes { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>Describes what differs from the document, and stays so. The stack is then not up to date.</summary>
    public IReadOnlyList<string> Kept { get; set; } = [];

    /// <summary>The project paths on other nodes than the client's.</summary>
    public IReadOnlyList<BoundPathDto> RemotePaths { get; set; } = [];

    /// <summary>Nodes enforce access rules for the stack, and a deployment waits until they have the current ones.
    /// </summary>
    public bool AwaitsAccessRules { get; set; }

    public bool HasChanges() => OneShots.Any(verdict => verdict.Action == OneShotVerdictDto.Run)
        || Changes.Any(change => change.IsChange());

    /// <summary>Whether the cluster differs from the document. A one-shot differs until it has completed, but a run
    /// that only repeats a completed one is no difference.</summary>
    public bool Differs() =>
        OneShots.Any(one => one is { Action: OneShotVerdictDto.Run or OneShotVerdictDto.Continue, Routine: false })
        || Changes.Any(change => change.IsChange());
}

/// <summary>What a client must know to decide which project paths it uploads.</summary>
public sealed record ProjectStateDto
{
    /// <summary>For <see cref="DesiredStackDto.Basis"/>.</summary>
    public ulong Index { get; set; }

    public IReadOnlyList<ServiceDto> Services { get; set; } = [];

    /// <summary>The stack's own, without their data.</summary>
    public IReadOnlyList<TaskFileDto> Secrets { get; set; } = [];

    public BoundPathsDto Paths { get; set; } = new();

    /// <summary>The names of the namespace's volumes; absent if the caller may not list them.</summary>
    public IReadOnlyList<string>? Volumes { get; set; }

    /// <summary>The caller may mount host paths.</summary>
    public bool MayBind { get; set; }

    /// <summary>The manager that responds runs no tasks.</summary>
    public bool Drained { get; set; }
}

/// <summary>What a client must know to translate Kubernetes manifests.</summary>
public sealed record ManifestStateDto
{
    /// <summary>For <see cref="DesiredStackDto.Basis"/>.</summary>
    public ulong Index { get; set; }

    /// <summary>The namespace of the request.</summary>
    public string Namespace { get; set; } = "";

    public GatewayPortsDto Gateway { get; set; } = new();

    /// <summary>Those of the requested ones that exist, and in which the caller has a role.</summary>
    public IReadOnlyList<NamespaceObjectsDto> Namespaces { get; set; } = [];
}

public sealed record NamespaceObjectsDto
{
    public string Name { get; set; } = "";

    public IReadOnlyList<ServiceDto> Services { get; set; } = [];

    public IReadOnlyList<ServiceNameDto> ServiceNames { get; set; } = [];

    public IReadOnlyList<TaskFileDto> Secrets { get; set; } = [];

    public IReadOnlyList<TaskFileDto> Configs { get; set; } = [];
}
