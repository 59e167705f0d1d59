namespace Orchestrator.Control.Backups;

/// <summary>The state of one volume's backups, derived from its policy and its runs.</summary>
public sealed record BackupStatus
{
    public required string Volume { get; init; }

    /// <summary>When the last successful backup ended.</summary>
    public DateTimeOffset? LastBackup { get; init; }

    public DateTimeOffset? NextBackup { get; init; }

    public bool Overdue { get; init; }

    /// <summary>The number of failed backups since the last successful one.</summary>
    public int Failures { get; init; }

    public string? Error { get; init; }

    public string? Warning { get; init; }
}
