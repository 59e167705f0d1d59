namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>What an operation changes. Operations overlap only if the outcome of each can still be judged.</summary>
internal enum Subject
{
    /// <summary>Deployments of the stack, which also overlap with each other.</summary>
    Deployments,

    /// <summary>Other changes to the stack.</summary>
    Stack,

    Services,
    Data,
    Nodes,

    /// <summary>Objects that only this operation uses.</summary>
    OwnObjects,

    /// <summary>The operation restarts or replaces a host itself, and so runs alone.</summary>
    Cluster,
}

/// <param name="Weight">the relative frequency</param>
internal abstract record CatalogEntry(string Name, Subject Subject, int Weight)
{
    /// <summary>The weight from which every seed includes an entry.</summary>
    public const int Everyday = 8;

    public Func<Setup, bool> Applies { get; init; } = _ => true;

    public bool MayOverlap(CatalogEntry other) => (Subject, other.Subject) switch
    {
        (Subject.Cluster, _) or (_, Subject.Cluster) => false,
        (Subject.Deployments, Subject.Stack) or (Subject.Stack, Subject.Deployments) => false,
        (Subject.Deployments or Subject.OwnObjects, _) => true,
        _ => Subject != other.Subject,
    };
}

internal sealed record Operation(string Name, Subject Subject, int Weight, Func<Step, Task> RunAsync)
    : CatalogEntry(Name, Subject, Weight);

/// <param name="RunAsync">gets the round's operations to run meanwhile, and ends with the host repaired</param>
internal sealed record HostEvent(string Name, Func<Step, Func<Task>, Task> RunAsync)
    : CatalogEntry(Name, Subject.Nodes, Weight: 1)
{
    /// <summary>No request may fail.</summary>
    public bool IsVoluntary { get; init; }
}

internal static class Catalog
{
    public static readonly ImmutableArray<Operation> Operations =
    [
        .. DeploymentOperations.All, .. ServiceOperations.All, .. DataOperations.All, .. NodeOperations.All,
        .. AdministrationOperations.All, .. CoupledOperations.All,
    ];

    public static ImmutableArray<HostEvent> HostEvents => HostEventCatalog.All;

    public static CatalogEntry Find(string name) =>
        Operations.Concat<CatalogEntry>(HostEvents).Single(entry => entry.Name == name);
}
