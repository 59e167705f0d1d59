using Microsoft.Extensions.Logging;
using Orchestrator.Model;
using Orchestrator.Orchestration.Backups;
using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Leader.Backups;

/// <summary>The leader's loop: proposes the decisions about runs, and owns one worker for each run's step.</summary>
internal sealed partial class BackupLoop(BackupContext context, ILogger log)
{
    /// <summary>Each step is a restic process on the group's node.</summary>
    private const int MaxStepsOfGroup = 4;

    private static readonly TimeSpan ActiveInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, Step> _steps = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            for (long scheduledAt = 0; ;)
            {
                var state = context.Store.Current;
                if (state.All(StoredKinds.BackupPolicies).IsEmpty && state.All(StoredKinds.BackupRuns).IsEmpty)
                    await context.Store.WatchAsync(state.Index, ct).FirstAsync(ct);
                if (context.Time.GetElapsedTime(scheduledAt) >= IdleInterval)
                {
                    scheduledAt = context.Time.GetTimestamp();
                    foreach (var changes in BackupScheduler.Decide(state, context.Time.GetUtcNow(), context.Ids.Next))
                        await ProposeAsync(changes, ct);
                }
                var hasAdvanced = await ProposeAsync(
                    BackupPlanner.Decide(context.Store.Current, context.Time.GetUtcNow(), _steps.ContainsKey), ct);
                var isActive = await SuperviseAsync(ct);
                if (!hasAdvanced)
                    await Task.Delay(isActive ? ActiveInterval : IdleInterval, context.Time, ct);
            }
        }
        finally
        {
            foreach (var step in _steps.Values)
                await step.Life.CancelAsync();
            foreach (var step in _steps.Values)
                using (step.Life)
                    await step.Work;
        }
    }

    /// <returns>whether any run is unfinished</returns>
    private async Task<bool> SuperviseAsync(CancellationToken ct)
    {
        var runs = context.Store.Current.All(StoredKinds.BackupRuns);
        foreach (var (id, step) in _steps.ToArray())
            if (step.Work.IsCompleted)
            {
                step.Life.Dispose();
                _steps.Remove(id);
            }
            else if (runs.GetValueOrDefault(id) is not { Error.Length: 0 })
                await step.Life.CancelAsync();
        foreach (var run in runs.Values.Where(run => BackupPlanner.HasStep(run) && !_steps.ContainsKey(run.Id)))
        {
            if (run.Group.Length > 0
                && _steps.Keys.Count(id => runs.GetValueOrDefault(id)?.Group == run.Group) >= MaxStepsOfGroup)
                continue;
            var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
            _steps[run.Id] = new Step(life, WorkAsync(run, life.Token));
        }
        return runs.Values.Any(run => !run.IsOver);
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
            // The limit of attempts ends the run.
            LogFailed(log, run.Subject, e);
        }
    }

    private async Task<bool> ProposeAsync(ImmutableArray<Change> changes, CancellationToken ct)
    {
        try
        {
            return !changes.IsEmpty && (await context.Proposer.ProposeAsync(
                Transaction.Of(changes.AsSpan()) with { At = context.Time.GetUtcNow() }, ct)).Accepted;
        }
        catch (ProposalException e)
        {
            LogNotWritten(log, e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Warning, "the state of a backup could not be written, retrying: {Why}")]
    private static partial void LogNotWritten(ILogger log, string why);

    [LoggerMessage(LogLevel.Error, "a step of the backup or restore of {Subject} failed")]
    private static partial void LogFailed(ILogger log, string subject, Exception e);

    private sealed record Step(CancellationTokenSource Life, Task Work);
}
