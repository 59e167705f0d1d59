namespace Orchestrator.Core.Recovery;

/// <summary>A backup cannot be used. The message gives the user the problem, its cause and the remedy.</summary>
public sealed class BackupException(BackupFault fault, string message) : Exception(message)
{
    public BackupFault Fault { get; } = fault;
}

public enum BackupFault
{
    NotABackup,
    NewerVersion,
    WrongPassphrase,
    Truncated,

    /// <summary>The file was modified or corrupted.</summary>
    Changed,

    TooLarge,
}
