using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Usage;

internal sealed class TaskMeter(AgentContext agent, RunnerTable runners)
{
    /// <summary>The overall timeout, however slow the runtime is.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    /// <returns>sorted by task name, without the tasks that could not be read in time</returns>
    public async Task<ImmutableArray<TaskResourceUsage>> ReadAsync(CancellationToken ct)
    {
        var found = new ConcurrentBag<TaskResourceUsage>();
        using var deadline = new Deadline(ReadTimeout, agent.Clock, ct);
        var running = runners.Records()
            .Where(task => task is { Status.State: TaskState.Running, ContainerId.Length: > 0 });
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = agent.Options.Parallelism, CancellationToken = deadline.Token,
        };
        try
        {
            await Parallel.ForEachAsync(running, options, AddUsageAsync);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // Return the partial result.
        }
        return [.. found.OrderBy(use => use.TaskName, StringComparer.Ordinal)];

        async ValueTask AddUsageAsync(TaskRecord task, CancellationToken token)
        {
            try
            {
                var (assigned, stats) = (task.Assignment, await PodUsage.ReadAsync(agent.Runtime, task, token));
                var usage = new TaskResourceUsage(task.TaskId, assigned.ServiceName, assigned.TaskName, stats);
                found.Add(usage with { Namespace = assigned.Namespace });
            }
            catch (RuntimeException)
            {
                // The task has just ended, or the runtime call has failed.
            }
        }
    }
}
