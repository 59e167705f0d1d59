namespace Orchestrator.Control.Backups;

public enum StorageFailure
{
    Invalid,
    Forbidden,
    Missing,
    Conflict,
    InUse,
    TooLarge,
}

/// <summary>A volume or backup operation was rejected, or failed permanently. The message is for the user.</summary>
public sealed class StorageException(StorageFailure failure, string message) : Exception(message)
{
    public StorageFailure Failure { get; } = failure;

    public static StorageException Invalid(string message) => new(StorageFailure.Invalid, message);

    public static StorageException Forbidden(string message) => new(StorageFailure.Forbidden, message);

    public static StorageException Missing(string message) => new(StorageFailure.Missing, message);

    public static StorageException Conflict(string message) => new(StorageFailure.Conflict, message);

    public static StorageException InUse(string message) => new(StorageFailure.InUse, message);
}
