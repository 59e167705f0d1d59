namespace Orchestrator.Core.Model;

/// <summary>
/// Converts the messages that version 0.4 and earlier sent or stored instead of fields. No other code decides by the
/// text of a message. These texts are also written until all managers are upgraded, so they must not change.
/// </summary>
public static class ReleasedTexts
{
    public const string MemoryEvictionPrefix = "evicted under memory pressure";

    public static StopCause CauseOf(Eviction eviction) => eviction switch
    {
        { Drains: true } => StopCause.Drain,
        { Gentle: true } => StopCause.Rebalancing,
        { For: not null } => StopCause.Preemption,
        _ when eviction.Reason.StartsWith(MemoryEvictionPrefix, StringComparison.Ordinal) => StopCause.MemoryPressure,
        _ when eviction.Reason.Split(' ') is ["volume", _, "is", ..] => StopCause.VolumeCopy,
        _ => StopCause.Unknown,
    };
}
