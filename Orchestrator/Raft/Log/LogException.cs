namespace Orchestrator.Raft.Log;

/// <summary>A log failure. The message gives the operator its location, cause and remedy.</summary>
/// <remarks>Always fatal and never retried: after a failed flush, the state on disk is unknown.</remarks>
public sealed class LogException(LogFailure failure, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public LogFailure Failure { get; } = failure;
}

public enum LogFailure
{
    InUse,

    NewerVersion,

    ObsoleteVersion,

    /// <summary>Stored data is altered or missing. Nothing was truncated or repaired.</summary>
    Corrupt,

    WrongMember,

    KeyMissing,

    /// <summary>The state machine cannot read a durable entry or snapshot.</summary>
    Unreadable,

    DiskFull,

    InputOutput,

    FlushFailed,

    /// <summary>A disk operation timed out while the node was stopping.</summary>
    Stalled,
}
