using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Kubernetes;

public sealed record ManifestInput
{
    /// <summary>The value of the stack label on everything that is planned.</summary>
    public required string Stack { get; init; }

    /// <summary>The default for objects without metadata.namespace.</summary>
    public required string Namespace { get; init; }

    public required ImmutableArray<Manifest> Manifests { get; init; }

    /// <summary>
    /// The objects are applied one by one, as with kubectl: names get no stack prefix, and a reference to a workload or
    /// Service that is not there yet is a warning instead of an error.
    /// </summary>
    public bool IsIncremental { get; init; }

    /// <summary>Null if the files are checked without a cluster, where any object may exist.</summary>
    public IReadOnlyList<ExistingObject>? Existing { get; init; } = [];

    public GatewayPortsDto Gateway { get; init; } = new();
}

/// <param name="Namespaces">ordered by name</param>
public sealed record ManifestPlan(ImmutableArray<NamespacePlan> Namespaces, ImmutableArray<ComposeProblem> Warnings);

/// <param name="Stack">has no warnings of its own</param>
public sealed record NamespacePlan(string Namespace, StackPlan Stack)
{
    /// <summary>A Namespace object defines it, so it is created if it is missing.</summary>
    public bool IsDefined { get; init; }

    /// <summary>Null without a ResourceQuota.</summary>
    public QuotaDto? Quota { get; init; }

    /// <summary>By <c>Kind/name</c>: workloads, and the Secrets and ConfigMaps that upgrades leave unchanged.</summary>
    public ImmutableDictionary<string, HelmHook> Hooks { get; init; } = [];
}
