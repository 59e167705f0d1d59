namespace Orchestrator.Contracts;

/// <summary>What the replacement of a dead node would do with the volumes of one namespace.</summary>
public sealed record NodeReplacementDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Hostname { get; set; } = "";

    public bool Removed { get; set; } // the dead node is no longer in the cluster

    public bool Manager { get; set; } // the dead node still has the manager role

    public IReadOnlyList<LostVolumeDto> Volumes { get; set; } = [];

    public IReadOnlyList<string> Warnings { get; set; } = [];
}

public sealed record LostVolumeDto
{
    public string Name { get; set; } = "";

    /// <summary>Equal for volumes that share a task. Start all their restores before waiting for one.</summary>
    public string Group { get; set; } = "";

    public string? Snapshot { get; set; }

    public DateTimeOffset? SnapshotTime { get; set; }

    /// <summary>The host name of the node that gets the volume.</summary>
    public string? Target { get; set; }

    [JsonPropertyName("TargetID")]
    public string? TargetId { get; set; }

    /// <summary>The restore of another volume includes this one.</summary>
    public bool Included { get; set; }

    /// <summary>Why the volume is skipped; absent if it is restored.</summary>
    public string? Reason { get; set; }

    /// <summary>A service is down until this volume is restored.</summary>
    public bool Needed { get; set; }

    /// <summary>Why that service stays down after the restore; absent if the target can take its tasks.</summary>
    public string? Obstacle { get; set; }
}

/// <summary>The data that removing a node leaves on its host, in all namespaces that the caller may read.</summary>
public sealed record NodeRemovalDto
{
    /// <summary>Volumes with current data on the node; as <c>blue/data</c> outside the request's namespace.</summary>
    public IReadOnlyList<string> Volumes { get; set; } = [];

    /// <summary>The effects on the tasks that use these volumes.</summary>
    public IReadOnlyList<string> VolumeWarnings { get; set; } = [];

    /// <summary>The effects on the services that keep data in folders of the host.</summary>
    public IReadOnlyList<string> PathWarnings { get; set; } = [];
}

[JsonSerializable(typeof(NodeRemovalDto))]
[JsonSerializable(typeof(NodeReplacementDto))]
[JsonSerializable(typeof(LostVolumeDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class NodeReplacementJson : JsonSerializerContext
{
    public static NodeReplacementJson Wire { get; } = new(WireJson.CopyOptions());
}
