using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups.RestoreTests;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Runs the cluster's restore tests from the leader, one at a time, and stores their results.</summary>
internal sealed partial class RestoreTestLoop(BackupContext context, ILogger log)
{
    /// <summary>Tests also become due with time, and when a task starts.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(20);

    /// <summary>By then, a node has removed the server of the previous leader's test.</summary>
    private static readonly TimeSpan TakeoverDelay = TestServerStreamRequest.PollTimeout * 1.5;

    private static readonly TableSet Inputs = new(Table.BackupPolicies, Table.BackupRuns);

    private readonly WatchLoop _loop = new("restore tests", context.Store, context.Time, log)
    {
        Debounce = TimeSpan.FromSeconds(1),
    };

    private readonly long _startedAt = context.Time.GetTimestamp();
    private RunningTest? _running;

    private DateTimeOffset Now => context.Time.GetUtcNow();

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await _loop.RunAsync(StepAsync, ct);
        }
        finally
        {
            if (_running is { } test)
                await test.Lifetime.CancelAndDisposeAsync(test.Result);
        }
    }

    private async Task<Requeue> StepAsync(CancellationToken ct)
    {
        if (await _loop.TryProposeAsync(context.Proposer, RestoreTestRecords.AddRestore(context.Store.Current), ct))
            return new Requeue(After: TimeSpan.Zero);
        return await (_running is { } test ? ContinueAsync(test, ct) : BeginAsync(ct));
    }

    private async Task<Requeue> BeginAsync(CancellationToken ct)
    {
        var state = context.Store.Current;
        if (RestoreTestRecords.EndAbandoned(state) is { IsEmpty: false } ending)
        {
            var remaining = TakeoverDelay - context.Time.GetElapsedTime(_startedAt);
            if (remaining > TimeSpan.Zero)
                return new Requeue(After: remaining);
            return await _loop.TryProposeAsync(context.Proposer, ending, ct) ? new(TimeSpan.Zero) : Requeue.Retry;
        }
        if (RestoreTestSchedule.Next(state, Now) is not { } dump)
        {
            var hasTests = state.All(StoredKinds.BackupPolicies).Values.Any(TestedDump.IsTested);
            return new Requeue(hasTests ? PollInterval : null, Inputs.IsAffectedBy);
        }
        if (!await _loop.TryProposeAsync(context.Proposer, RestoreTestRecords.Begin(state, dump, Now), ct))
            return Requeue.Retry;
        var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _running = new(dump, lifetime, TestAsync(state, dump, lifetime.Token));
        return new Requeue(After: TimeSpan.Zero);
    }

    private async Task<Requeue> ContinueAsync(RunningTest test, CancellationToken ct)
    {
        var state = context.Store.Current;
        if (!test.Result.IsCompleted)
        {
            if (RestoreTestSchedule.MustCancel(state, test.Dump))
                await test.Lifetime.CancelAsync();
            return new Requeue(PollInterval, Inputs.IsAffectedBy, [test.Result]);
        }
        if (RestoreTestRecords.End(state, test.Dump, await test.Result, Now) is { IsEmpty: false } changes
            && !await _loop.TryProposeAsync(context.Proposer, changes, ct))
            return Requeue.Retry;
        test.Lifetime.Dispose();
        _running = null;
        return new Requeue(After: TimeSpan.Zero);
    }

    private async Task<TestResult> TestAsync(StateSnapshot state, TestedDump dump, CancellationToken ct)
    {
        await Task.Yield();
        try
        {
            var result = await new RestoreTester(context, state, dump).RunAsync(ct);
            return result with { Message = BackupWorker.Sanitize(result.Message) };
        }
        catch (Exception) when (ct.IsCancellationRequested)
        {
            return new(TestOutcome.Cancelled);
        }
        catch (Exception e)
        {
            LogFailed(log, dump.Backup.TargetKey, e);
            return new(TestOutcome.Postponed, "an internal error ended the test: see the leader's log");
        }
    }

    [LoggerMessage(LogLevel.Error, "the restore test of {Subject} ended with an internal error")]
    private static partial void LogFailed(ILogger log, string subject, Exception e);

    private sealed record RunningTest(TestedDump Dump, CancellationTokenSource Lifetime, Task<TestResult> Result);
}
