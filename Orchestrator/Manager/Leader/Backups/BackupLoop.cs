using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Jobs;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>
/// The leader's backup loop. It advances each run (one backup or restore) through its phases, and starts a worker for
/// each phase that calls restic. The volumes of a consistency group are backed up during one stop of their tasks.
/// </summary>
internal sealed partial class BackupLoop(BackupContext context, ILogger log)
{
    /// <summary>Limits the concurrent restic processes of one consistency group, which all run on one node.</summary>
    private const int MaxGroupWorkers = 4;

    private static readonly TimeSpan ActiveInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ScheduleInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The loop must wake up regularly: backups become overdue, and runs expire, as time passes.</summary>
    private static readonly TimeSpan MaxSleep = TimeSpan.FromSeconds(10);

    private static readonly TableSet Inputs = new(Table.Clusters, Table.BackupPolicies, Table.BackupRuns);

    private readonly WatchLoop _loop = new("backups", context.Store, context.Time, log);
    private readonly Dictionary<string, PhaseWorker> _workers = new(StringComparer.Ordinal);
    private long _schedulesCheckedAt;

    private DateTimeOffset Now => context.Time.GetUtcNow();

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await _loop.RunAsync(AdvanceAsync, ct);
        }
        finally
        {
            foreach (var worker in _workers.Values)
                using (worker.Lifetime)
                    await worker.Work;
        }
    }

    private async Task<Requeue> AdvanceAsync(CancellationToken ct)
    {
        var isScheduleCheckDue = context.Time.GetElapsedTime(_schedulesCheckedAt) >= ScheduleInterval;
        if (isScheduleCheckDue)
        {
            _schedulesCheckedAt = context.Time.GetTimestamp();
            foreach (var due in BackupScheduler.Decide(context.Store.Current, Now, context.Ids.Next))
                await _loop.TryProposeAsync(context.Proposer, due, ct);
        }
        var changes = BackupPlanner.Decide(context.Store.Current, Now, _workers.ContainsKey);
        var hasAdvanced = await _loop.TryProposeAsync(context.Proposer, changes, ct);
        var hasUnfinishedRuns = await ReconcileWorkersAsync(ct);
        if (hasAdvanced || hasUnfinishedRuns)
            return new Requeue(After: hasAdvanced ? TimeSpan.Zero : ActiveInterval);
        // A long sleep is safe only if the schedules were checked in this iteration.
        var delay = isScheduleCheckDue ? IdleTime(context.Store.Current) : ScheduleInterval;
        return new Requeue(After: delay, OnChange: Inputs.IsAffectedBy);
    }

    private TimeSpan? IdleTime(StateSnapshot state)
    {
        var policies = state.All(StoredKinds.BackupPolicies);
        if (policies.IsEmpty && state.All(StoredKinds.BackupRuns).IsEmpty)
            return null;
        if (ScheduleHold.IsActive(state)) // the due times stay in the past
            return MaxSleep;
        var remaining = policies.Values.Min(BackupScheduler.DueAt) - Now;
        return remaining < MaxSleep ? remaining : MaxSleep;
    }

    private async Task<bool> ReconcileWorkersAsync(CancellationToken ct)
    {
        var runs = context.Store.Current.All(StoredKinds.BackupRuns);
        foreach (var (id, worker) in _workers.ToArray())
            if (worker.Work.IsCompleted)
            {
                worker.Lifetime.Dispose();
                _workers.Remove(id);
            }
            else if (runs.GetValueOrDefault(id) is not { Error.Length: 0 }) // the run is gone or has an error
                await worker.Lifetime.CancelAsync();
        foreach (var run in runs.Values.Where(run => BackupPlanner.NeedsWorker(run) && !_workers.ContainsKey(run.Id)))
        {
            if (run.Group.Length > 0
                && _workers.Keys.Count(id => runs.GetValueOrDefault(id)?.Group == run.Group) >= MaxGroupWorkers)
                continue;
            var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
            _workers[run.Id] = new PhaseWorker(lifetime, WorkAsync(run, lifetime.Token));
        }
        return runs.Values.Any(run => !run.IsFinished);
    }

    private async Task WorkAsync(BackupRun run, CancellationToken ct)
    {
        await Task.Yield();
        try
        {
            await new BackupWorker(context, run.Id, run.Phase).RunAsync(ct);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // The run was cancelled, or the leadership has ended.
        }
        catch (ProposalException e)
        {
            LogNotWritten(log, e.Message);
        }
        catch (Exception e)
        {
            // The run fails once it reaches its attempt limit.
            LogFailed(log, run.TargetKey, e);
        }
    }

    [LoggerMessage(LogLevel.Warning, "the state of a backup could not be written, retrying: {Why}")]
    private static partial void LogNotWritten(ILogger log, string why);

    [LoggerMessage(LogLevel.Error, "a step of the backup or restore of {Subject} failed")]
    private static partial void LogFailed(ILogger log, string subject, Exception e);

    private sealed record PhaseWorker(CancellationTokenSource Lifetime, Task Work);
}
