namespace Orchestrator.Contracts;

/// <summary>A named local volume of the cluster.</summary>
public sealed record ClusterVolumeDto
{
    public string Name { get; set; } = "";

    /// <summary>For a host path, the source of its mounts; otherwise absent.</summary>
    public string? Path { get; set; }

    /// <summary>Host name of the node to which the volume is bound; empty if it has per-node copies only.</summary>
    public string Node { get; set; } = "";

    public IReadOnlyList<VolumeCopyDto> Copies { get; set; } = [];

    /// <summary>The move in progress, or else the latest one of the past day.</summary>
    public VolumeMoveDto? Move { get; set; }

    /// <summary>Absent without a backup policy.</summary>
    public BackupStatusDto? Backup { get; set; }

    /// <summary>Host names of nodes that have not connected since a cluster restore, and may have copies.</summary>
    /// <remarks>Absent if there are none, and in lists.</remarks>
    public IReadOnlyList<string>? UnreportedNodes { get; set; }
}

public sealed record VolumeMoveDto
{
    public const string Copying = "copying";
    public const string Completed = "completed";
    public const string Failed = "failed";
    public const string Cancelled = "cancelled";

    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    /// <summary>The volume that was named, then those that share tasks with it.</summary>
    public IReadOnlyList<string> Volumes { get; set; } = [];

    /// <summary>Host name of the source.</summary>
    public string From { get; set; } = "";

    /// <summary>Host name of the target; empty if a drain found none.</summary>
    public string To { get; set; } = "";

    /// <summary>
    /// <c>preparing</c>, <c>copying</c>, <c>waiting</c>, <c>stopping</c>, <c>finishing</c>, <c>starting</c>,
    /// <c>completed</c>, <c>failed</c> or <c>cancelled</c>.
    /// </summary>
    public string Phase { get; set; } = "";

    /// <summary>Why the move is waiting, was interrupted or has failed.</summary>
    public string? Message { get; set; }

    /// <summary>The folders that are no longer used, and the mounts below them that were left out.</summary>
    public string? Note { get; set; }

    /// <summary>Only in the response that starts the move.</summary>
    public string? Warning { get; set; }

    /// <summary>The first pass copies everything, and later ones the changes.</summary>
    public int Pass { get; set; }

    /// <summary>The bytes read in the current pass.</summary>
    public long Bytes { get; set; }

    public long TotalBytes { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>When the stop of the tasks was requested.</summary>
    public DateTimeOffset? StoppedAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }
}

/// <summary>The progress of a drain that moves volumes. Names in other namespaces are qualified.</summary>
public sealed record NodeVolumeMovesDto
{
    /// <summary>The moves from the node that are in progress, or have ended during this drain.</summary>
    public IReadOnlyList<VolumeMoveDto> Moves { get; set; } = [];

    /// <summary>Volumes that have neither moved nor failed to move.</summary>
    public IReadOnlyList<string> Remaining { get; set; } = [];
}

/// <summary>A volume's data on one node. A stale copy has been replaced, as by a reset or a failover.</summary>
public sealed record VolumeCopyDto
{
    public const string InUse = "in use";
    public const string Unused = "unused";
    public const string Missing = "missing";
    public const string Stale = "stale";
    public const string Removing = "removing";
    public const string Incomplete = "incomplete";

    /// <summary>The <see cref="Operation"/> during a restore.</summary>
    public const string Restoring = "being restored";

    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Node { get; set; } = "";

    /// <summary><c>ready</c>, <c>unknown</c>, <c>down</c>, <c>drained</c> or <c>removed</c>.</summary>
    public string NodeState { get; set; } = "";

    /// <summary>The name in <c>docker volume ls</c> on the node; empty for a host's own folder.</summary>
    public string EngineName { get; set; } = "";

    /// <summary>True for a host path without a Docker volume of its own. Its removal deletes no file.</summary>
    public bool? IsFolder { get; set; }

    public string State { get; set; } = "";

    public bool PerNode { get; set; }

    /// <summary>The replicas whose data is in this copy, including those that currently have no task.</summary>
    public IReadOnlyList<string> Slots { get; set; } = [];

    /// <summary>Tasks that use the copy or wait for it.</summary>
    public IReadOnlyList<string> UsedBy { get; set; } = [];

    /// <summary>The tasks in <see cref="UsedBy"/> that restart elsewhere without data if the node is lost.</summary>
    public IReadOnlyList<string> FailsOver { get; set; } = [];

    /// <summary>True for a replica's image volume that any drain of its node would move.</summary>
    public bool? MovesInDrain { get; set; }

    /// <summary>The move, backup or restore in progress, such as <c>being moved to node host2</c>.</summary>
    public string? Operation { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public string? Warning { get; set; }

    /// <summary>What to do with a copy that is stale, missing, or on a down or removed node.</summary>
    public string? Advice { get; set; }
}

[JsonSerializable(typeof(NodeVolumeMovesDto))]
[JsonSerializable(typeof(VolumeMoveDto))]
[JsonSerializable(typeof(IReadOnlyList<ClusterVolumeDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class VolumeJson : JsonSerializerContext
{
    public static VolumeJson Wire { get; } = new(WireJson.CopyOptions());
}
