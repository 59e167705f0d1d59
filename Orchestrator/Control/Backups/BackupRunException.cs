namespace Orchestrator.Control.Backups;

internal enum BackupFailure
{
    Invalid,
    Forbidden,
    Conflict,
    TooLarge,
}

/// <summary>A backup or restore cannot continue, and a retry will not help. The message is for the user.</summary>
internal sealed class BackupRunException(BackupFailure failure, string message) : Exception(message)
{
    public BackupFailure Failure { get; } = failure;

    public static BackupRunException Invalid(string message) => new(BackupFailure.Invalid, message);

    public static BackupRunException Forbidden(string message) => new(BackupFailure.Forbidden, message);

    public static BackupRunException Conflict(string message) => new(BackupFailure.Conflict, message);
}
