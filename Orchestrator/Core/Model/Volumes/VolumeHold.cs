using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Locks a copy (a volume on one node) for one operation. Reset, removal and others are refused.</summary>
[MessagePackObject]
public sealed record VolumeHold
{
    /// <summary>The table of the operation's row.</summary>
    [Key(0)] public required Table Table { get; init; }

    /// <summary>The key of that row. The hold is released when the row is gone or the operation is over.</summary>
    [Key(1)] public required string Operation { get; init; }

    /// <summary>Completes "volume data is …", for example <c>being moved to node host2</c>.</summary>
    [Key(2)] public required string Reason { get; init; }

    /// <summary>The tasks that mount the copy were requested to stop, and no new task is placed on it.</summary>
    [Key(3)] public bool StopsTasks { get; init; }

    /// <summary>The longest <see cref="Suspension"/> of those tasks; null for as long as a leader renews it.</summary>
    [Key(4)] public TimeSpan? MaxDowntime { get; init; }

    /// <summary>The node has resumed one of those tasks, so the copy may have changed since the stop.</summary>
    [Key(5)] public bool IsBroken { get; init; }

    /// <summary>
    /// A dump is being loaded into the active copy, whose tasks get no traffic. If that fails, the copy that it has
    /// replaced, which has the same hold, becomes active again.
    /// </summary>
    [Key(6)] public bool IsLoading { get; init; }
}

/// <summary>A stored operation whose row outlives its holds.</summary>
public interface IVolumeOperation
{
    bool IsFinished { get; }
}
