using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Stops the node's exclusive (at-most-one) tasks when its lease expires while the manager is waiting for its
/// autolock key. Such a manager has no agent to run <see cref="Fence"/>.</summary>
/// <param name="directory">the agent's data directory</param>
internal sealed partial class LockedFence(string directory, Func<HostUptime> uptime, TimeProvider time, ILogger log)
{
    /// <summary>The timeout of a runtime call, in addition to a task's stop grace period.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Longer grace periods could overflow a timer.</summary>
    private static readonly TimeSpan MaxGrace = TimeSpan.FromDays(1);

    private readonly ExclusiveTaskFiles _files = new(directory, log);
    private readonly ManagerLease _lease = new(Path.Combine(directory, ManagerLease.FileName), uptime, log);
    private bool _hasFailed;

    public bool HasTasks => _files.Load().Count > 0;

    public bool IsLeaseExpired => _lease.IsExpired;

    /// <returns>true when no exclusive task runs any more</returns>
    public async Task<bool> TryStopAsync(IContainerRuntime runtime, CancellationToken ct)
    {
        var graces = _files.Load();
        try
        {
            using var deadline = new Deadline(CallTimeout, time, ct);
            var running = (await runtime.ListAsync(deadline.Token))
                .Where(task => task.State == ContainerState.Running && graces.ContainsKey(task.TaskId)).ToArray();
            _files.AddFenced(running.Select(task => task.TaskId));
            await Task.WhenAll(running.GroupBy(container => container.TaskId)
                .Select(task => StopAsync(runtime, task, graces[task.Key], ct)));
            return true;
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            if (!_hasFailed)
                LogFailed(e.Message);
            _hasFailed = true;
            return false;
        }
    }

    /// <summary>Stops the main container (0), the sidecars together as their order is unknown (1), then the pause
    /// container (2), all within one grace period.</summary>
    private async Task StopAsync(
        IContainerRuntime runtime, IGrouping<TaskId, ContainerObservation> task, TimeSpan grace, CancellationToken ct)
    {
        LogFenced(task.Key.Value);
        using var deadline = new Deadline(grace < MaxGrace ? grace + CallTimeout : MaxGrace, time, ct);
        var (start, left) = (time.GetTimestamp(), grace);
        foreach (var stage in task.GroupBy(item => item.NameInPod switch { "" => 0, PodRole.Pause => 2, _ => 1 })
            .OrderBy(stage => stage.Key))
        {
            await Task.WhenAll(stage.Select(item => runtime.StopAsync(item.ContainerId, left, deadline.Token)));
            left = TimeSpans.Max(TimeSpan.Zero, grace - time.GetElapsedTime(start));
        }
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "stopping exclusive task {Task}: this manager is locked, and another node may take over the task")]
    private partial void LogFenced(string task);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot stop the exclusive tasks of this locked manager, retrying: {Error}")]
    private partial void LogFailed(string error);
}
