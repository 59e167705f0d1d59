namespace Orchestrator.Core.Recovery;

/// <summary>A backup cannot be used. The message is for the user: what, why and what to do.</summary>
public sealed class BackupException(BackupFault fault, string message) : Exception(message)
{
    public BackupFault Fault { get; } = fault;
}

public enum BackupFault
{
    NotABackup,
    NewerVersion,
    WrongPassphrase,

    /// <summary>The file is truncated.</summary>
    CutShort,

    /// <summary>The file was modified or corrupted.</summary>
    Changed,

    TooLarge,
}
