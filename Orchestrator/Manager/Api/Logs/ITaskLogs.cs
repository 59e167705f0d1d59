namespace Orchestrator.Manager.Api.Logs;

public interface ITaskLogs
{
    /// <summary>Reads the logs of exactly these tasks, in order per task. Ends after the last line or, with
    /// <see cref="LogOptions.Follow"/>, when all tasks have ended. Tasks created later need another call. Read failures
    /// are reported as <see cref="LogStream.System"/> lines, never as exceptions.</summary>
    IAsyncEnumerable<LogLine> ReadAsync(IReadOnlyList<ServiceTask> tasks, LogOptions options, CancellationToken ct);
}
