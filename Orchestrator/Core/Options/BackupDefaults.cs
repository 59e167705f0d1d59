namespace Orchestrator.Core.Options;

/// <summary>Managers apply these, and clients need them to compare a file with a stored policy.</summary>
public static class BackupDefaults
{
    public static readonly TimeSpan MaxDowntime = TimeSpan.FromMinutes(30);
}
