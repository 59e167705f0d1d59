using System.Threading.Channels;
using Orchestrator.Model;
using Orchestrator.Runtime;

namespace Orchestrator.Agents.Streams;

/// <summary>Reads the log of an init container or sidecar, and follows it through its restarts.</summary>
internal sealed class MemberLogReader(AgentContext agent, RunnerTable runners)
{
    /// <summary>Only while a followed container does not run. A check needs no runtime call.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A runtime ends the log of a container that has not started, and init containers can take long.
    /// </summary>
    public async Task WaitForMainAsync(TaskId task, CancellationToken ct)
    {
        while (runners.Find(task)?.View is { } view && !view.Task.Status.State.IsTerminal()
            && view.Seen is not ContainerFinding.Seen { Container.State: not ContainerState.Created })
            await Task.Delay(CheckInterval, agent.Clock, ct);
    }

    /// <returns>false if the container has never started</returns>
    public async Task<bool> ReadAsync(
        TaskId task, string name, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        var (found, read) = (false, (PodContainerStatus?)null);
        while (runners.Find(task)?.View.Task.Status is { } taskStatus)
        {
            var status = taskStatus.Containers.FirstOrDefault(one => one.Name == name);
            if (status is { State: not PodContainerState.Waiting, ContainerId.Length: > 0 } && status != read
                && await agent.Runtime.InspectAsync(status.ContainerId, ct) is { } container)
            {
                found = true;
                var began = agent.Now;
                await foreach (var line in agent.Runtime.LogsAsync(container, options, ct))
                {
                    await output.WriteAsync(line with { TaskId = task, Container = name }, ct);
                    if (line.Stream != LogStream.System && !(options.Since > line.Timestamp))
                        options = options with { Since = line.Timestamp.AddTicks(1) };
                }
                // A restarted container still has its earlier lines, also those that the tail left out.
                options = options with { Tail = -1, Since = options.Since ?? (options.Tail < 0 ? null : began) };
            }
            read = status;
            if (!options.Follow || taskStatus.State.IsTerminal())
                break;
            await Task.Delay(CheckInterval, agent.Clock, ct);
        }
        return found;
    }
}
