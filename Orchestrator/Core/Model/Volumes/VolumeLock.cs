namespace Orchestrator.Core.Model;

/// <summary>Locks a node's copy of a volume for a move, backup or restore, and so blocks other changes.</summary>
[MessagePackObject]
public sealed record VolumeLock
{
    [Key(0)] public required Table Table { get; init; }

    /// <summary>The operation's key in that table. The lock is released when it is deleted or has finished.</summary>
    [Key(1)] public required string Operation { get; init; }

    /// <summary>Completes "volume data is …", for example <c>being moved to node host2</c>.</summary>
    [Key(2)] public required string Reason { get; init; }

    /// <summary>The tasks that mount the copy were requested to stop, and no new task is placed on it.</summary>
    [Key(3)] public bool StopsTasks { get; init; }

    /// <summary>How long those tasks may stay stopped. If null, until the leader stops renewing their lease.</summary>
    [Key(4)] public TimeSpan? MaxDowntime { get; init; }

    /// <summary>The node has resumed one of those tasks by itself, so the copy may have changed.</summary>
    [Key(5)] public bool IsBroken { get; init; }

    /// <summary>A restore is loading a database dump into a new, second copy on the node. Its tasks get no traffic. If
    /// the load fails, they return to the original copy, which has the same lock.</summary>
    [Key(6)] public bool IsLoading { get; init; }
}

/// <summary>A stored operation whose record remains after it has released its locks.</summary>
public interface IVolumeOperation
{
    bool IsFinished { get; }
}
