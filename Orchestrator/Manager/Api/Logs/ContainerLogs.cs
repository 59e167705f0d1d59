using System.Runtime.CompilerServices;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

internal static class ContainerLogs
{
    /// <summary>Like <see cref="ITaskLogs.ReadAsync"/>, but reports nodes that cannot select a container.</summary>
    public static IAsyncEnumerable<LogLine> ReadLogsAsync(
        this ManagerContext manager, IReadOnlyList<ServiceTask> tasks, LogOptions options, CancellationToken ct) =>
        options.SelectsContainers
            ? ReadSelectedAsync(manager, tasks, options, ct)
            : manager.Logs.ReadAsync(tasks, options, ct);

    private static async IAsyncEnumerable<LogLine> ReadSelectedAsync(
        ManagerContext manager, IReadOnlyList<ServiceTask> tasks, LogOptions options,
        [EnumeratorCancellation] CancellationToken ct)
    {
        var (state, readable) = (manager.State, new List<ServiceTask>());
        foreach (var task in tasks)
            if (ContainerChoice.NodeProblem(state, task) is { } problem && state.Task(task.Id) is not null
                && state.SpecOf(task).Template.Pod is not null)
                yield return LogLine.Notice(task.Id, problem, manager.Time.GetUtcNow());
            else
                readable.Add(task);
        await foreach (var line in manager.Logs.ReadAsync(readable, options, ct))
            yield return line;
    }
}
