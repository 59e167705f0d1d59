namespace Orchestrator.Core.Options;

/// <summary>Managers apply these defaults. Clients need them to compare a stack file with a stored policy.</summary>
public static class BackupDefaults
{
    public static readonly TimeSpan MaxDowntime = TimeSpan.FromMinutes(30);
}
