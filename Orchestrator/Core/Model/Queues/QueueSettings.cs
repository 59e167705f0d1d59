using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>A namespace's fair-share queue, as in Kueue or YARN. Queues are on once any namespace has one.</summary>
/// <remarks>To "reclaim" is to preempt the tasks of other queues.</remarks>
[MessagePackObject]
public sealed record QueueSettings
{
    public const int DefaultWeight = 1;

    public const int MaxWeight = 1000;

    /// <summary>Null means <see cref="DefaultWeight"/>.</summary>
    [Key(0)] public int? Weight { get; init; }

    /// <summary>Sorted by resource.</summary>
    [Key(1)] public ImmutableArray<ResourceGuarantee> Guarantees { get; init; } = [];

    [Key(2)] public ReclaimPolicy Reclaim { get; init; }

    /// <summary>No other queue preempts its tasks.</summary>
    [Key(3)] public bool IsProtected { get; init; }

    /// <summary>The settings as <c>key=value</c>, for events and the audit log. Empty if nothing is set.</summary>
    public IEnumerable<string> Describe()
    {
        if (Weight is { } weight)
            yield return string.Create(CultureInfo.InvariantCulture, $"weight={weight}");
        foreach (var guarantee in Guarantees)
            yield return guarantee.IsRelative
                ? string.Create(CultureInfo.InvariantCulture, $"guarantee.{guarantee.Resource}={guarantee.Percent}%")
                : string.Create(CultureInfo.InvariantCulture, $"guarantee.{guarantee.Resource}={guarantee.Amount}");
        if (Reclaim != ReclaimPolicy.Never)
            yield return $"reclaim={Reclaim.Name()}";
        if (IsProtected)
            yield return "reclaimable=false";
    }

    public static bool AreEqual(QueueSettings? first, QueueSettings? other) =>
        ReferenceEquals(first, other) || (first?.Describe() ?? []).SequenceEqual(other?.Describe() ?? []);
}

[MessagePackObject]
public sealed record ResourceGuarantee
{
    /// <summary>The relative amount of the whole cluster.</summary>
    public const long FullShare = 10_000;

    [Key(0)] public required string Resource { get; init; }

    /// <summary>In the resource's unit, or in basis points of the cluster if <see cref="IsRelative"/>.</summary>
    [Key(1)] public long Amount { get; init; }

    [Key(2)] public bool IsRelative { get; init; }

    /// <summary>Meaningful only for a relative guarantee.</summary>
    public double Percent => Amount / 100.0;
}

/// <summary>How far a queue's waiting tasks may preempt the tasks of other queues.</summary>
public enum ReclaimPolicy
{
    Never = 0,

    Guarantee = 1,

    /// <summary>Up to its guarantee, and beyond that up to its fair share.</summary>
    FairShare = 2,
}

public static class ReclaimPolicies
{
    public static string Name(this ReclaimPolicy policy) => policy switch
    {
        ReclaimPolicy.Never => "never",
        ReclaimPolicy.Guarantee => "guarantee",
        ReclaimPolicy.FairShare => "fair-share",
    };
}

/// <summary>One set of names for CPU (billionths of a core), memory (bytes) and generic resources (units).</summary>
public static class ResourceNames
{
    public const string Cpu = "cpu";

    public const string Memory = "memory";

    public static string OfGeneric(string kind) => kind is Cpu or Memory ? $"generic:{kind}" : kind;
}

/// <summary>Capacity that the scheduler sets aside for a waiting task, like a pod's <c>nominatedNodeName</c>.</summary>
[MessagePackObject]
public sealed record Nomination
{
    [Key(0)] public required NodeId Node { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>The task waits for jobs there to end by themselves. Otherwise, tasks were preempted for it.</summary>
    [Key(2)] public bool IsHold { get; init; }
}
