using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Stops, but keeps, foreign containers with a task's labels, since they would use its volumes.</summary>
internal sealed partial class DuplicateStopper(AgentContext agent)
{
    private static readonly TimeSpan StopMargin = TimeSpan.FromMinutes(2);

    private readonly Signal _found = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.Doubles");
    private ImmutableArray<DuplicateContainer> _running = [];

    /// <summary>Replaces the pending duplicates with those from the latest listing.</summary>
    public void Update(ImmutableArray<DuplicateContainer> running)
    {
        ImmutableInterlocked.InterlockedExchange(ref _running, running);
        if (!running.IsEmpty)
            _found.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var stops = new Dictionary<string, Task>(StringComparer.Ordinal);
        try
        {
            while (true)
            {
                await _found.WaitAsync(ct);
                foreach (var ended in stops.Where(stop => stop.Value.IsCompleted).ToArray())
                    stops.Remove(ended.Key);
                foreach (var found in ImmutableInterlocked.InterlockedExchange(ref _running, []))
                    if (!stops.ContainsKey(found.ContainerId))
                        stops[found.ContainerId] = StopAsync(found, ct);
            }
        }
        finally
        {
            await Task.WhenAll(stops.Values);
        }
    }

    private async Task StopAsync(DuplicateContainer found, CancellationToken ct)
    {
        LogStopping(found.ContainerId, found.Task.TaskId.Value);
        try
        {
            await Timed.RunAsync(
                async token =>
                {
                    await agent.Runtime.StopAsync(found.ContainerId, found.Task.StopGracePeriod, token);
                    return true;
                },
                found.Task.StopGracePeriod + StopMargin,
                agent.Clock,
                ct);
        }
        catch (RuntimeException e)
        {
            LogNotStopped(found.ContainerId, e.Message); // the next listing finds it again
        }
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "stopping container {Container}: it has the labels of task {Task} but does not belong to that task")]
    private partial void LogStopping(string container, string task);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot stop container {Container} yet: {Error}")]
    private partial void LogNotStopped(string container, string error);
}

/// <param name="Task">the task whose labels the container has</param>
internal sealed record DuplicateContainer(TaskRecord Task, string ContainerId);
