namespace Orchestrator.Core.Model;

/// <summary>A move of related volumes from one node to another. The record is kept for a day after it ends.</summary>
[MessagePackObject]
public sealed record VolumeMove : StoreObject, INamespaced, IVolumeOperation
{
    [Key(0)] public required string Id { get; init; }

    /// <summary>The <see cref="Volume.Name"/> of each volume: at least one, all in the same namespace.</summary>
    [Key(2)] public ImmutableArray<string> Volumes { get; init; } = [];

    [Key(3)] public NodeId Source { get; init; } = new("");

    [Key(4)] public string SourceName { get; init; } = "";

    /// <summary>Null if a drain found no node for the volumes.</summary>
    [Key(5)] public NodeId? Target { get; init; }

    [Key(6)] public string TargetName { get; init; } = "";

    [Key(7)] public VolumeMovePhase Phase { get; init; }

    [Key(8)] public DateTimeOffset PhaseSince { get; init; }

    /// <summary>Why the move waits, was interrupted or failed.</summary>
    [Key(9)] public string Message { get; init; } = "";

    [Key(10)] public int Attempts { get; init; }

    [Key(11)] public int Stops { get; init; }

    /// <summary>Starts at 1 in each attempt. The first pass copies everything, and later ones the changes.</summary>
    [Key(12)] public int Pass { get; init; }

    /// <summary>The bytes read in this pass.</summary>
    [Key(13)] public long Bytes { get; init; }

    [Key(14)] public long TotalBytes { get; init; }

    /// <summary>When the tasks were last requested to stop.</summary>
    [Key(15)] public DateTimeOffset? StoppedAt { get; init; }

    [Key(16)] public bool IsCancelRequested { get; init; }

    /// <summary>Identifies the drain that started the move. Empty if a user started it, or once both ended.</summary>
    [Key(17)] public string Drain { get; init; } = "";

    /// <summary>The move failed because of its target node, so a drain tries another node.</summary>
    [Key(18)] public bool IsTargetFault { get; init; }

    /// <summary>The host paths that a user has named, in the form of <see cref="Volume.Name"/>.</summary>
    [Key(19)] public ImmutableArray<string> NamedPaths { get; init; } = [];

    /// <summary>What the move leaves on its nodes: folders, and the file systems that are mounted below them.</summary>
    [Key(20)] public string Note { get; init; } = "";

    public override string Key => Id;

    public string Namespace => Volumes.IsEmpty ? "" : EngineNames.NamespaceOf(Volumes[0]);

    public bool IsFinished => Phase >= VolumeMovePhase.Completed;

    /// <summary>The source node still has the authoritative data, and the move can be cancelled.</summary>
    public bool IsBeforeCutover => Phase < VolumeMovePhase.Starting;
}

public enum VolumeMovePhase
{
    /// <summary>Connecting to both nodes; also after an interruption.</summary>
    Preparing = 0,

    Copying = 1,

    /// <summary>Nearly all data has been copied, but the tasks must not be stopped yet.</summary>
    Waiting = 2,

    Stopping = 3,

    /// <summary>The last changes are sent, verified and flushed.</summary>
    Finishing = 4,

    /// <summary>The target node has the authoritative data, and the tasks start there.</summary>
    Starting = 5,

    Completed = 6,
    Failed = 7,
    Cancelled = 8,
}
