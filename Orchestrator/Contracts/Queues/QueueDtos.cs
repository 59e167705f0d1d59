namespace Orchestrator.Contracts;

/// <summary>In a request, an absent field is unchanged.</summary>
public sealed record QueueSettingsDto
{
    /// <summary>From 1 to 1000; -1 removes it. A queue without a weight has the weight 1.</summary>
    public int? Weight { get; set; }

    /// <summary>By resource: <c>cpu</c>, <c>memory</c>, or the kind of a generic resource.</summary>
    public IReadOnlyDictionary<string, GuaranteeDto>? Guarantees { get; set; }

    /// <summary><c>never</c>, <c>guarantee</c> or <c>fair-share</c>.</summary>
    public string? Reclaim { get; set; }

    /// <summary>Whether other queues may preempt its tasks.</summary>
    public bool? Reclaimable { get; set; }
}

/// <summary>Has exactly one field.</summary>
public sealed record GuaranteeDto
{
    /// <summary>Billionths of a CPU, bytes or units; -1 removes the guarantee.</summary>
    public long? Amount { get; set; }

    /// <summary>A percentage of the cluster's capacity, with up to two decimals.</summary>
    public double? Percent { get; set; }
}

public sealed record QueueDto
{
    /// <summary>The namespace.</summary>
    public string Name { get; set; } = "";

    /// <summary>False while no namespace has queue settings. Tasks are then placed by priority and age only.</summary>
    public bool Enabled { get; set; }

    public QueueSettingsDto Settings { get; set; } = new();

    public IReadOnlyList<QueueResourceDto> Resources { get; set; } = [];

    /// <summary>The largest fraction of any resource of the cluster that the queue's tasks reserve.</summary>
    public double DominantShare { get; set; }

    /// <summary>The queue's fraction of the weights of all queues with allocated or requested resources.</summary>
    public double FairShare { get; set; }

    public int WaitingTasks { get; set; }

    public DateTimeOffset? WaitingSince { get; set; }
}

public sealed record QueueResourceDto
{
    public string Name { get; set; } = "";

    /// <summary>The capacity of the whole cluster.</summary>
    public long Capacity { get; set; }

    /// <summary>In effect now, also where it is derived from another resource or scaled down.</summary>
    public long Guaranteed { get; set; }

    public long Allocated { get; set; }

    /// <summary>Allocated beyond the guarantee.</summary>
    public long Borrowed { get; set; }
}

[JsonSerializable(typeof(IReadOnlyList<QueueDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class QueueJson : JsonSerializerContext
{
    public static QueueJson Wire { get; } = new(WireJson.CopyOptions());
}
