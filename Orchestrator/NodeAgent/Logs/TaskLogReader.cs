using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Usage;

namespace Orchestrator.NodeAgent.Logs;

/// <summary>Reads one task's log. On failure, writes one line with the reason.</summary>
internal sealed class TaskLogReader(AgentContext agent, RunnerTable runners)
{
    private readonly PodLogReader _containers = new(agent, runners);

    public Task ReadAsync(TaskId task, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        var others = options.SelectsContainers
            ? runners.Find(task)?.View.Task.Assignment.Template.PodContainers().Select(c => c.Name).ToList() ?? []
            : [];
        return options.AllContainers && others.Count > 0
            ? ReadAllAsync(task, [.. others, ""], options, output, ct)
            : ReadOneAsync(task, others.Contains(options.Container) ? options.Container : "", options, output, ct);
    }

    private async Task ReadAllAsync(
        TaskId task, string[] names, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Channel<LogLine>[] logs = [.. names.Select(_ => Channel.CreateBounded<LogLine>(LogSender.MaxWaiting))];
        var reading = Task.WhenAll(names.Zip(logs, (name, log) =>
            log.Writer.CompleteAfterAsync(ReadOneAsync(task, name, options, log.Writer, stop.Token))));
        try
        {
            var merge = LogSender.Merge(options.Follow, agent.Clock);
            await foreach (var line in merge.ReadAsync([.. logs.Select(log => log.Reader)], stop.Token))
                await output.WriteAsync(line, ct);
        }
        finally
        {
            await stop.CancelAsync();
            await reading;
        }
    }

    /// <param name="name">empty for the main container</param>
    private async Task ReadOneAsync(
        TaskId task, string name, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        options = options.For(task, name);
        try
        {
            var isFound = name.Length > 0
                ? await _containers.ReadAsync(task, name, options, output, ct)
                : await ReadMainAsync(task, options, output, ct);
            if (!isFound && MissingReason(task, name, options) is { } reason)
                await output.WriteAsync(Notice(task, reason, agent.Now), ct);
        }
        catch (RuntimeException e)
        {
            await output.WriteAsync(Notice(task, e.Message, agent.Now), ct);
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            await output.WriteAsync(Notice(task, $"the log ended early: {e.Message}", agent.Now), ct);
        }
    }

    /// <returns>null when the task has no container</returns>
    public async Task<TaskStats?> ReadStatsAsync(TaskId task, CancellationToken ct)
    {
        if (runners.Find(task)?.View.Task is not { ContainerId.Length: > 0 } record)
            return null;
        var stats = await PodUsage.ReadAsync(agent.Runtime, record, ct);
        return new TaskStats { TaskId = task, ReadAt = agent.Now, Stats = stats };
    }

    /// <returns>false if there is no container, or that of a pod has never started</returns>
    private async Task<bool> ReadMainAsync(
        TaskId task, LogOptions options, ChannelWriter<LogLine> output, CancellationToken ct)
    {
        var isPod = IsPod(task);
        if (isPod && options.Follow)
            await _containers.WaitForMainAsync(task, ct);
        if (await FindAsync(task, options.Follow, ct) is not { } container
            || (isPod && container.State == ContainerState.Created))
            return false;
        await _containers.ReadMainAsync(container, options, output, ct);
        return true;
    }

    /// <returns>null if the missing container is expected: a pod's containers start one after the other</returns>
    private string? MissingReason(TaskId task, string name, LogOptions options)
    {
        if (!IsPod(task))
            return "the task has no container on this node";
        if (options.AllContainers)
            return null;
        return name.Length > 0
            ? $"container {name} has not started"
            : "its main container has not started: use --all-containers to see the others";
    }

    private bool IsPod(TaskId task) => runners.Find(task)?.View.Task.Assignment.Template.Pod is not null;

    private async Task<ContainerObservation?> FindAsync(TaskId task, bool waits, CancellationToken ct)
    {
        if (runners.Find(task) is not { } runner)
            return null;
        if (waits)
            await runner.ContainerCreated.WaitAsync(ct);
        var view = runner.View;
        return view switch
        {
            // The cached view of a newly created container lacks some fields, such as the TTY flag.
            { Observed: InspectResult.Present { Container: { State: ContainerState.Created } created } } =>
                await agent.Runtime.InspectAsync(created.ContainerId, ct),
            { Observed: InspectResult.Present observed } => observed.Container,
            { Task.ContainerId.Length: > 0 } => await agent.Runtime.InspectAsync(view.Task.ContainerId, ct),
            _ => null,
        };
    }

    public static LogLine Notice(TaskId task, string reason, DateTimeOffset now) =>
        LogLine.Notice(task, $"no logs for task {task}: {reason}", now);
}
