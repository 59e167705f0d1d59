namespace Orchestrator.Control.Backups.RestoreTests;

/// <summary>Whether a volume's backups are known to be restorable.</summary>
/// <param name="WorkedAt">when a test or a user's restore last succeeded</param>
/// <param name="Error">why a test could not load a dump; null unless that is a problem</param>
/// <param name="NotProven">why the dumps have no current test result; null if they have one, and for files</param>
public sealed record RestoreStatus(DateTimeOffset? WorkedAt, string? Error, string? NotProven)
{
    public static RestoreStatus Of(StateSnapshot state, BackupCatalog catalog, BackupPolicy policy, string volume)
    {
        var test = RestoreTestRecords.Of(policy, volume);
        if (TestedDump.IsTested(policy))
            return new(test.WorkedAt, test.Error is "" ? null : test.Error, ReasonOf(state, catalog, policy, test));
        var reason = policy.Settings switch
        {
            { Consistency: not BackupConsistency.Command } => null,
            { SkipsRestoreTest: true } => "the policy turns the restore test off",
            _ => "only the dumps of presets are tested",
        };
        return new(test.WorkedAt, null, reason);
    }

    private static string? ReasonOf(StateSnapshot state, BackupCatalog catalog, BackupPolicy policy, RestoreTest test)
    {
        if (TestedDump.NewestDumpOf(catalog, policy, test.Volume) is null)
            return "the policy has no dump yet";
        var dump = TestedDump.Find(state, catalog, policy, test.Volume);
        var hasResult = test.TestedAt is not null && (dump is null || dump.Subject == test.Subject);
        return test switch
        {
            { IsRunning: true } when !hasResult => "the test is running",
            { Waiting.Length: > 0 } => test.Waiting,
            _ when hasResult => test.Obstacle.Length > 0 ? test.Obstacle : null,
            _ => dump is null ? "the test needs a running task" : "the test is queued",
        };
    }
}
