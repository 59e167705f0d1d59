using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.Sessions;

/// <summary>Writes reported task statuses to the store. Only the loop of <see cref="StatusIntake"/> calls it.</summary>
internal sealed partial class StatusWriter(DispatchingContext context, ILogger logger)
{
    public static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private const int MaxUpdatesPerLogEntry = 1024;

    public async Task WriteAsync(IEnumerable<ReportedStatus> reports, CancellationToken ct)
    {
        foreach (var chunk in reports.Chunk(MaxUpdatesPerLogEntry))
            await WriteUntilStoredAsync([.. chunk], ct);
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
