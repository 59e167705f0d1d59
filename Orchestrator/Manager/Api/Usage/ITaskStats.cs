namespace Orchestrator.Manager.Api.Usage;

public interface ITaskStats
{
    /// <returns>the stats by task; omits tasks that could not be measured</returns>
    Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadAsync(IReadOnlyList<ServiceTask> tasks, CancellationToken ct);
}
