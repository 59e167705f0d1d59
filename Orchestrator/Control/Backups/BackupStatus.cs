using Orchestrator.Control.Backups.RestoreTests;

namespace Orchestrator.Control.Backups;

/// <summary>The state of one volume's backups, derived from its policy and its runs.</summary>
/// <param name="LastBackup">when the last successful backup ended</param>
/// <param name="Failures">the number of failed backups since the last successful one</param>
public sealed record BackupStatus(
    string Volume, DateTimeOffset? LastBackup, DateTimeOffset? NextBackup, bool Overdue, int Failures, string? Error,
    string? Warning, RestoreStatus Restore);
