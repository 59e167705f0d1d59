namespace Orchestrator.Control.Backups;

public enum BackupFailure
{
    Invalid,
    Forbidden,
    Missing,
    Conflict,
    InUse,
    TooLarge,
}

/// <summary>An operation on stored data is refused, or has failed for good. The message is for the user.</summary>
public sealed class BackupRunException(BackupFailure failure, string message) : Exception(message)
{
    public BackupFailure Failure { get; } = failure;

    public static BackupRunException Invalid(string message) => new(BackupFailure.Invalid, message);

    public static BackupRunException Forbidden(string message) => new(BackupFailure.Forbidden, message);

    public static BackupRunException Missing(string message) => new(BackupFailure.Missing, message);

    public static BackupRunException Conflict(string message) => new(BackupFailure.Conflict, message);

    public static BackupRunException InUse(string message) => new(BackupFailure.InUse, message);
}
