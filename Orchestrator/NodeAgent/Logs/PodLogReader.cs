using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Logs;

/// <summary>Reads the log of one of a task's containers, and follows it through its restarts.</summary>
internal sealed class PodLogReader(AgentContext agent, RunnerTable runners)
{
    /// <summary>How often to check whether a stopped container runs again. This needs no runtime call.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Waits for the main container to start, which init containers can delay for long. Until then, the
    /// runtime would end its log stream immediately.</summary>
    public async Task WaitForMainAsync(TaskId task, CancellationToken ct)
    {
        while (runners.Find(task)?.View is { Observed.HasStarted: false } view && !view.Task.Status.State.IsTerminal())
            await Task.Delay(CheckInterval, agent.Clock, ct);
    }

    /// <returns>false if the container has never started</returns>
    public async Task<bool> ReadAsync(
        TaskId task, string name, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        var (found, lastRead) = (false, (PodContainerStatus?)null);
        while (runners.Find(task)?.View.Task.Status is { } taskStatus)
        {
            var status = taskStatus.Containers.FirstOrDefault(entry => entry.Name == name);
            var hasStarted = status is { State: not PodContainerState.Waiting, ContainerId.Length: > 0 };
            if (hasStarted && status != lastRead
                && await agent.Runtime.InspectAsync(status!.ContainerId, ct) is { } container)
            {
                found = true;
                options = await CopyAsync(container with { TaskId = task, NameInPod = name }, options, output, ct);
            }
            lastRead = status;
            if (!options.Follow || taskStatus.State.IsTerminal())
                break;
            await Task.Delay(CheckInterval, agent.Clock, ct);
        }
        return found;
    }

    /// <summary>Follows the main container across restarts and temporary stops, such as for a backup.</summary>
    public async Task ReadMainAsync(
        ContainerObservation container, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        options = await CopyAsync(container, options, output, ct);
        while (options.Follow && runners.Find(container.TaskId)?.View is { } view && view.Task.MayStartAgain())
            if (view.Observed is InspectResult.Present { Container: var latest }
                && latest.StartedAt != container.StartedAt)
            {
                container = latest;
                options = await CopyAsync(container, options, output, ct);
            }
            else if (view.Task.Status.State.IsTerminal())
                return;
            else
                await Task.Delay(CheckInterval, agent.Clock, ct);
    }

    /// <returns>the options for the lines of the container's next run</returns>
    private async Task<LogOptions> CopyAsync(
        ContainerObservation container, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        var (began, since) = (agent.Now, options.Since);
        await foreach (var line in agent.Runtime.LogsAsync(container, options, ct))
        {
            await output.WriteAsync(
                container.NameInPod.Length == 0 // the main container
                    ? line
                    : line with { TaskId = container.TaskId, Container = container.NameInPod },
                ct);
            if (line.Stream != LogStream.System && (since is null || line.Timestamp >= since))
                since = line.Timestamp.AddTicks(1);
        }
        // A restarted container still has its earlier lines, so the next read begins after the last copied one. If the
        // tail option has skipped all lines, it begins at the time of this read instead.
        var hasTail = options.Tail >= 0;
        return options with { Tail = -1, Since = since ?? (hasTail ? began : null) };
    }
}
