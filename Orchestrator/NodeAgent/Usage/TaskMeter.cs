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
        using var timer = new CancellationTokenSource(ReadTimeout, agent.Clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timer.Token);
        var running = runners.Records()
            .Where(task => task is { Status.State: TaskState.Running, ContainerId.Length: > 0 });
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = agent.Options.Parallelism, CancellationToken = linked.Token,
        };
        try
        {
            await System.Threading.Tasks.Parallel.ForEachAsync(running, options, async (task, token) =>
            {
                if (await TryReadAsync(task, token) is { } stats)
                    found.Add(new TaskResourceUsage(
                        task.TaskId, task.Assignment.ServiceName, task.Assignment.TaskName, stats)
                    {
                        Namespace = task.Assignment.Namespace,
                    });
            });
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // Return the partial result.
        }
        return [.. found.OrderBy(use => use.TaskName, StringComparer.Ordinal)];
    }

    /// <returns>null if the task has just ended or the runtime call fails</returns>
    private async Task<ContainerStats?> TryReadAsync(TaskRecord task, CancellationToken ct)
    {
        try
        {
            return await PodUsage.ReadAsync(agent.Runtime, task, ct);
        }
        catch (RuntimeException)
        {
            return null;
        }
    }
}
