namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>A failure of restic, with a message for the user that contains no credentials.</summary>
internal sealed class ResticException(string message) : Exception(message)
{
    public bool IsLocked { get; init; }

    /// <inheritdoc cref="ResticResult.IsEmptied"/>
    public bool IsEmptied { get; init; }

    public bool IsWrongPassword { get; init; }

    public bool IsRepositoryMissing { get; init; }
}
