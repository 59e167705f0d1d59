using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Sessions;

/// <summary>Writes reported task statuses to the store. Only the loop of <see cref="StatusIntake"/> calls it.</summary>
internal sealed partial class StatusWriter(DispatchingContext context, ILogger logger)
{
    public static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private const int MaxUpdatesPerLogEntry = 1024;

    private static readonly TimeSpan MinReadyPoll = TimeSpan.FromMilliseconds(250);

    /// <summary>Running tasks that <see cref="LeaderMinReady"/> stores as starting for their minReadySeconds.</summary>
    private readonly HashSet<TaskId> _awaitingMinReady = [];

    public async Task WriteAsync(IEnumerable<ReportedStatus> reports, CancellationToken ct)
    {
        foreach (var chunk in reports.Chunk(MaxUpdatesPerLogEntry))
            await WriteUntilStoredAsync([.. chunk], ct);
    }

    public void TrackMinReady(IEnumerable<ServiceTask> tasks) =>
        _awaitingMinReady.UnionWith(tasks.Where(LeaderMinReady.AwaitsMinReady).Select(task => task.Id));

    /// <summary>An agent reports "running" only once. This repeats that report for the tracked tasks, so that each is
    /// stored as running when its period ends. It returns when no task is left, or <paramref name="until"/> completes.
    /// </summary>
    public async Task ReplayMinReadyAsync(Task until, CancellationToken ct)
    {
        while (_awaitingMinReady.Count > 0)
        {
            var state = context.Store.Current;
            _awaitingMinReady.RemoveWhere(id => !LeaderMinReady.AwaitsMinReady(state.Task(id)));
            var reports = _awaitingMinReady.Select(id => LeaderMinReady.ReportOf(state.Task(id)!)).ToList();
            await WriteUntilStoredAsync(reports, ct);
            ct.ThrowIfCancellationRequested();
            if (await Task.WhenAny(until, Task.Delay(MinReadyPoll, context.Time, ct)) == until)
                return;
        }
    }

    /// <summary>Each iteration decides again, and finds no change for the reports that are already stored. A log entry
    /// that is too large is halved, down to a single change, which is then dropped.</summary>
    private async Task WriteUntilStoredAsync(List<ReportedStatus> reports, CancellationToken ct)
    {
        var (limit, failures) = (MaxUpdatesPerLogEntry, 0);
        while (true)
        {
            var state = context.Store.Current;
            var changes = StatusDecision.Decide(state, reports, context.Now);
            if (changes.IsEmpty)
                return;
            TrackMinReady(changes.Select(change => change.Value).OfType<ServiceTask>());
            var part = changes.Length <= limit ? changes : changes[..limit];
            try
            {
                if (!(await context.Proposer.ProposeAsync(new Transaction { Changes = part }, ct)).Accepted)
                    continue;
                DispatcherInstruments.CountStatuses(state, part);
                if (part.Length == changes.Length)
                    return;
            }
            catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
            {
                LogRetry(logger, part.Length, e.Message);
                if (e.Failure != ProposalFailure.TooLarge)
                    await Task.Delay(Retry.Delay(++failures, random: 0), context.Time, ct);
                else if (part.Length > 1)
                    limit = part.Length / 2;
                else
                {
                    LogTooLarge(logger, part[0].Key);
                    reports.RemoveAll(report => report.Update.TaskId.Value == part[0].Key);
                }
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "The status of {Tasks} tasks could not be written, retrying: {Why}")]
    private static partial void LogRetry(ILogger logger, int tasks, string why);

    [LoggerMessage(LogLevel.Error, "Dropped the reported status of task {Task}: it is too large to be written")]
    private static partial void LogTooLarge(ILogger logger, string task);
}
