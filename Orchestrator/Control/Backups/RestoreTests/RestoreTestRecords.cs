namespace Orchestrator.Control.Backups.RestoreTests;

public enum TestOutcome
{
    Proven,

    /// <summary>The server ran, but the dump could not be loaded into it.</summary>
    Failed,

    /// <summary>The server cannot run or load a dump in isolation. A retry would end in the same way.</summary>
    NotProven,

    /// <summary>No node could complete the test, as for lack of memory. It is retried.</summary>
    Postponed,

    Cancelled,
}

public sealed record TestResult(TestOutcome Outcome, string Message = "");

/// <summary>Writes the <see cref="RestoreTest"/> records in the backup policies. Pure.</summary>
public static class RestoreTestRecords
{
    public static RestoreTest Of(BackupPolicy policy, string volume) =>
        policy.RestoreTests.FirstOrDefault(test => test.Volume == volume) ?? new() { Volume = volume };

    public static IEnumerable<(BackupPolicy Policy, RestoreTest Test)> Running(StateSnapshot state) =>
        from policy in state.All(StoredKinds.BackupPolicies).Values
        from test in policy.RestoreTests
        where test.IsRunning
        select (policy, test);

    public static ImmutableArray<Change> Begin(StateSnapshot state, TestedDump dump, DateTimeOffset now) =>
        Put(state, dump.Policy, dump.Record with { IsRunning = true, AttemptedAt = now });

    /// <returns>nothing if the policy is gone, or has been created again</returns>
    public static ImmutableArray<Change> End(
        StateSnapshot state, TestedDump dump, TestResult result, DateTimeOffset now)
    {
        if (state.All(StoredKinds.BackupPolicies).GetValueOrDefault(dump.Policy.Key) is not { } policy
            || Of(policy, dump.Backup.Volume) is not { IsRunning: true } running)
            return [];
        var concluded = running with
        {
            TestedAt = running.AttemptedAt, Subject = dump.Subject, Revision = dump.Revision, Obstacle = "",
            Postponements = 0, Waiting = "",
        };
        var ended = (MustCancel(state, dump, result) ? TestOutcome.Cancelled : result.Outcome) switch
        {
            TestOutcome.Proven => concluded with { WorkedAt = now, Error = "" },
            TestOutcome.Failed => concluded with { Error = result.Message },
            TestOutcome.NotProven => concluded with
            {
                Obstacle = result.Message, Error = running.Subject == dump.Subject ? running.Error : "",
            },
            TestOutcome.Postponed => Postponed(running, result.Message),
            TestOutcome.Cancelled => running,
        };
        return Put(state, policy, ended with { IsRunning = false });
    }

    /// <summary>Ends a test that no leader runs any more. It is postponed, in case it crashed its leader.</summary>
    public static ImmutableArray<Change> EndAbandoned(StateSnapshot state) =>
        Running(state).FirstOrDefault() is ({ } policy, { } test)
            ? Put(state, policy, Postponed(test, "a change of leader interrupted the test") with { IsRunning = false })
            : [];

    /// <summary>Copies the time of a user's successful restore, because the history of runs is short.</summary>
    public static ImmutableArray<Change> AddRestore(StateSnapshot state)
    {
        var catalog = new BackupCatalog(state);
        var changes =
            from run in state.All(StoredKinds.BackupRuns).Values
            where run is { IsRestore: true, Phase: BackupPhase.Succeeded }
            let policy = catalog.PolicyOf(run.SourceNamespace, run.Source)
            where policy?.Settings.Repository.Location == run.Settings.Repository.Location
            let test = Of(policy, catalog.BackupNameOf(run.SourceNamespace, run.Source))
            where !(test.WorkedAt >= run.PhaseStartedAt)
            select Put(state, policy, test with { WorkedAt = run.PhaseStartedAt });
        return changes.FirstOrDefault([]);
    }

    /// <summary>A restore that began meanwhile does not invalidate a dump that was loaded.</summary>
    private static bool MustCancel(StateSnapshot state, TestedDump dump, TestResult result) =>
        result.Outcome != TestOutcome.Proven && RestoreTestSchedule.MustCancel(state, dump);

    private static RestoreTest Postponed(RestoreTest test, string reason) =>
        test with { Waiting = reason, Postponements = test.Postponements + 1 };

    /// <summary>Also drops the records of volumes that have neither a copy nor a run any more.</summary>
    private static ImmutableArray<Change> Put(StateSnapshot state, BackupPolicy policy, RestoreTest test)
    {
        var catalog = new BackupCatalog(state);
        var volumes = catalog.VolumesOf(policy)
            .Concat(state.All(StoredKinds.BackupRuns).Values.SelectMany(run => new[] { run.Volume, run.Source }))
            .ToHashSet();
        var others = policy.RestoreTests.Where(other => other.Volume != test.Volume && volumes.Contains(other.Volume));
        return [Change.Update(policy with { RestoreTests = [.. others, test] })];
    }
}
