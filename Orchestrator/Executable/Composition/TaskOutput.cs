using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.Usage;
using Orchestrator.Manager.Streams;

namespace Orchestrator.Executable.Composition;

internal sealed class TaskOutput(TaskStreams streams) : ITaskLogs, ITaskStats
{
    public IAsyncEnumerable<LogLine> ReadAsync(
        IReadOnlyList<ServiceTask> tasks, LogOptions options, CancellationToken ct) =>
        streams.ReadLogsAsync(ByNode(tasks), options, ct);

    public Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadAsync(
        IReadOnlyList<ServiceTask> tasks, CancellationToken ct) => streams.ReadStatsAsync(ByNode(tasks), ct);

    private static ILookup<NodeId, TaskId> ByNode(IReadOnlyList<ServiceTask> tasks) =>
        tasks.Where(task => task.NodeId is not null).ToLookup(task => task.NodeId!.Value, task => task.Id);
}
